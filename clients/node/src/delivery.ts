import { inspect } from "node:util";
import type { Details, Group } from "./group";
import { Later, Message, Permanent } from "./message";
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

const MAX_ERROR = 4096; // the server keeps no more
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

  constructor(
    readonly group: Group,
    [id, words, attempt, receipt]: Entry,
    askedAt: number,
  ) {
    this.message = new Message(group.stream, id.toString(), words, attempt);
    this.receipt = receipt.toString();
    this.confirmedAt = askedAt;
  }

  log(level: keyof Logger, event: string, details?: Details): void {
    this.group.log(level, event, { id: this.message.id, attempt: this.message.attempt, ...details });
  }

  cancel(cause: keyof typeof REASONS): void {
    this.cancelledBy ??= cause;
    this.message.abort(new Error(REASONS[cause]));
  }

  /** Interprets an exception, and logs a failure. */
  outcomeOf(thrown: unknown): Outcome {
    if (this.cancelledBy === "loss" || this.cancelledBy === "stop") return GIVE_BACK;
    if (thrown instanceof Later) return { verb: "SILENT", delay: Math.max(thrown.delay, 0) };
    // The properties of an error stay out, because those of HTTP clients have passwords. The server
    // counts dead letters by the first line.
    const lines = this.cancelledBy ? [REASONS.timeout] : [];
    let cause = thrown;
    do {
      const link = cause as Partial<Error> | undefined;
      lines.push(typeof link?.stack === "string" ? link.stack : inspect(cause, { depth: 0 }));
      cause = link?.cause;
    } while (cause && lines.length < 4);
    const error = lines.join("\n").slice(0, MAX_ERROR);
    this.log("warn", "message failed", { error: error.split("\n", 1)[0] });
    return thrown instanceof Permanent ? { verb: "FATAL", error } : this.failure(error);
  }

  failure(error: string, minDelay = 0): Outcome {
    return { verb: "FAIL", delay: Math.max(this.group.retryDelay(this.message.attempt), minDelay), error };
  }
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
