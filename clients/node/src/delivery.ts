import { Report } from "./errors";
import type { Details, Group } from "./group";
import { type Later, leavesOf, Message, Permanent } from "./message";
import type { Logger } from "./options";
import type { Command } from "./values";

export type Entry = [id: Buffer, words: Buffer[], attempt: number, receipt: Buffer];

export interface Outcome {
  verb: "ACK" | "SILENT" | "FAIL" | "FATAL"; // a mode of XDELIVERY
  delay?: number;
  error?: string;
}

export const DONE: Outcome = { verb: "ACK" };
export const GIVE_BACK: Outcome = { verb: "SILENT" };

const REASONS = { timeout: "the handler exceeded its timeout", loss: "the delivery is lost", stop: "the worker stops" };

/** A message that the worker has read and not yet settled. Times are performance.now(). */
export class Delivery {
  readonly message: Message;
  readonly receipt: string;
  startedAt = Infinity;
  /** When the read, or the last confirmed heartbeat, was sent. */
  confirmedAt: number;
  timedOutAt?: number;
  /** When its result first found no room. */
  refusedAt?: number;
  /** Its handler got stuck, so it counts against no slot. */
  vacated = false;
  lost = false;
  cancelledBy?: keyof typeof REASONS;
  outcome?: Outcome;
  #deathLogged = false;

  constructor(
    readonly group: Group,
    [id, words, attempt, receipt]: Entry,
    askedAt: number,
  ) {
    this.message = new Message(group.stream, id.toString(), words, attempt, group.isLast(attempt));
    this.receipt = receipt.toString();
    this.confirmedAt = askedAt;
  }

  log(level: keyof Logger, event: string, details?: Details, error?: Error): void {
    const { id, attempt, name, context } = this.message;
    const write = () => this.group.log(level, event, { id, attempt, ...(name && { job: name }), ...details }, error);
    if (context) context.runInAsyncScope(write);
    else write();
  }

  cancel(cause: keyof typeof REASONS): void {
    this.cancelledBy ??= cause;
    this.message.recalled = this.cancelledBy !== "timeout";
    this.message.abort(new Error(REASONS[cause]));
  }

  /** Interprets an exception, and logs a failure. */
  outcomeOf(thrown: unknown): Outcome {
    const errors = leavesOf(thrown);
    if (this.message.outcomeOfFailure(thrown) === "postponed") {
      if (this.message.recalled) return GIVE_BACK;
      return { verb: "SILENT", delay: (errors as Later[]).reduce((longest, { delay }) => Math.max(longest, delay), 0) };
    }
    const report = new Report(thrown);
    const error = report.text(this.cancelledBy && REASONS.timeout);
    this.log("warn", "message failed", { error: firstLine(error) });
    if (!errors.every((leaf) => leaf instanceof Permanent)) return this.failure(error, 0, report.error);
    this.#logDeath(error, report.error);
    return { verb: "FATAL", error };
  }

  /** Fails the attempt, and logs the death if it was the last. */
  failure(error: string, minDelay = 0, exception = new Error(error)): Outcome {
    if (this.message.lastAttempt) this.#logDeath(error, exception);
    return { verb: "FAIL", delay: Math.max(this.group.retryDelay(this.message.attempt), minDelay), error };
  }

  #logDeath(text: string, exception: Error): void {
    if (this.lost || this.#deathLogged) return; // the server ignores the outcome of a lost delivery
    this.#deathLogged = true;
    this.log("error", "message is dead", { error: firstLine(text) }, exception);
  }
}

function firstLine(text: string): string {
  return text.split("\n", 1)[0];
}

export function byGroup(deliveries: Delivery[]): Delivery[][] {
  const parts = new Map<Group, Delivery[]>();
  for (const delivery of deliveries) {
    const part = parts.get(delivery.group);
    if (part) part.push(delivery);
    else parts.set(delivery.group, [delivery]);
  }
  return [...parts.values()];
}

export function deliveryCommand(verb: string, part: Delivery[]): Command {
  const command: Command = ["XDELIVERY", ...part[0].group.where, verb, "IDS", part.length];
  for (const delivery of part) command.push(delivery.message.id, delivery.receipt);
  return command;
}
