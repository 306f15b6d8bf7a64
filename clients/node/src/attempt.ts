import type { AsyncResource } from "node:async_hooks";
import type { Word } from "./values";

/** The limits of a named job. Durations are milliseconds. */
export interface Limits {
  /** After so many attempts the job becomes a dead letter. The group's MAXDELIVER stays the ceiling. */
  attempts?: number;
  /** The waits before the retries, in place of the group's BACKOFF. The last one repeats. */
  backoff?: readonly number[];
  /** Aborts the handler's signal after so long, in place of the worker's timeout. */
  timeout?: number;
}

/** The worker's record of one run of a message. A handler may overwrite the Message, but not this. */
export class Attempt {
  result?: { stream: string; words: Word[] };
  /** A stop or a loss has cancelled the handler, so a failure does not count. */
  recalled = false;
  /** The asynchronous context of the handler. The log gets it too. */
  context?: AsyncResource;
  limits?: Limits;
  /** Only a message that a worker has read has a group. */
  group?: { warnOfCeiling(job: string, attempts: number): void };
  #aborter?: AbortController; // costs more than the rest of a message, so it is made on demand

  constructor(
    readonly number: number,
    readonly lastOfGroup: boolean,
    /** The name as it was delivered. */
    readonly job?: string,
  ) {}

  /** A failure makes a dead letter. */
  get last(): boolean {
    return this.lastOfGroup || this.number >= (this.limits?.attempts ?? Infinity);
  }

  get aborter(): AbortController {
    this.#aborter ??= new AbortController();
    return this.#aborter;
  }
}
