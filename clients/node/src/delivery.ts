import type { Attempt } from "./attempt";
import { Report } from "./errors";
import type { Group } from "./group";
import type { Details, Logger } from "./log";
import { attemptOf, type Later, leavesOf, Message, outcomeOfFailure, Permanent } from "./message";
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
  /** The handler may overwrite any of its properties, so the worker reads none. */
  readonly message: Message;
  readonly id: string;
  readonly attempt: Attempt;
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
  longRunLogged = false;
  cancelledBy?: keyof typeof REASONS;
  outcome?: Outcome;
  readonly #job: string;
  #deathLogged = false;

  constructor(
    readonly group: Group,
    [id, words, attempt, receipt]: Entry,
    askedAt: number,
  ) {
    this.id = id.toString();
    this.message = new Message(group.stream, this.id, words, attempt, group.isLast(attempt));
    this.#job = this.message.name;
    this.attempt = attemptOf(this.message);
    this.attempt.group = group;
    this.receipt = receipt.toString();
    this.confirmedAt = askedAt;
  }

  log(level: keyof Logger, event: string, details?: Details, error?: Error): void {
    const { number, context } = this.attempt;
    const all = { id: this.id, attempt: number, ...(this.#job && { job: this.#job }), ...details };
    const write = () => this.group.log(level, event, all, error);
    if (context) context.runInAsyncScope(write);
    else write();
  }

  cancel(cause: keyof typeof REASONS): void {
    this.cancelledBy ??= cause;
    this.attempt.recalled = this.cancelledBy !== "timeout";
    this.attempt.aborter.abort(new Error(REASONS[cause]));
  }

  /** Interprets an exception, and logs a failure. */
  outcomeOf(thrown: unknown): Outcome {
    const errors = leavesOf(thrown);
    if (outcomeOfFailure(this.attempt, thrown) === "postponed") {
      if (this.attempt.recalled) return GIVE_BACK;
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
    const { number, last, lastOfGroup, limits } = this.attempt;
    if (last) this.#logDeath(error, exception);
    if (last && !lastOfGroup) return { verb: "FATAL", error };
    return { verb: "FAIL", delay: Math.max(this.group.retryDelay(number, limits?.backoff), minDelay), error };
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
  for (const delivery of part) command.push(delivery.id, delivery.receipt);
  return command;
}
