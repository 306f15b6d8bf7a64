// One call of a queue: its deadline, and whether a command that failed may have been done.
import { code, isError, type Link, Retrier } from "./link";
import type { Command } from "./values";

const RETRY_MS = 30_000; // well below the default IDMP-DURATION, after which a retry would add a duplicate
const MAX_TIMER = 2 ** 31 - 1; // Node fires a longer timer at once

const ENDINGS = {
  add: { unknown: "the job may have been added", undone: "nothing was added" },
  write: { unknown: "it may have been done", undone: "nothing was done" },
};

/** A call with a timeout ran out of time or retries, or was refused after a try without an answer. */
export class UnavailableError extends Error {
  override name = "UnavailableError";

  /** `mayExist` is false if the server has not done the call, and never will. */
  constructor(
    message: string,
    readonly mayExist: boolean,
    cause?: Error,
  ) {
    super(message, { cause });
  }
}

export class Call {
  readonly #deadline: number;
  readonly #inDoubt = new Set<Command>(); // a try of each was written, and got no answer or INDOUBT

  constructor(
    private readonly link: Link,
    private readonly kind: "add" | "write" | "read",
    private readonly timeout?: number,
  ) {
    this.#deadline = performance.now() + (timeout ?? Infinity);
  }

  /** Returns the reply, or throws. */
  async send(...command: Command): Promise<unknown> {
    const [reply] = await this.pipeline([command]);
    if (isError(reply)) throw this.explain(reply, this.mayExist(command));
    return reply;
  }

  /** Returns a reply or the last error for each command. */
  async pipeline(commands: Command[]): Promise<unknown[]> {
    const start = performance.now();
    if (start >= this.#deadline) return new Array<Error>(commands.length).fill(this.#late());
    const aborter = this.timeout ? new AbortController() : undefined;
    // After the event loop was blocked, timers fire before the replies that wait in the socket are read.
    const abort = () => setImmediate(() => aborter?.abort(this.#late()));
    const timer = aborter && setTimeout(abort, Math.min(this.#deadline - start, MAX_TIMER));
    const caller = { signal: aborter?.signal, wrote: this.#wrote };
    const giveUp = () => performance.now() > start + RETRY_MS;
    try {
      return await new Retrier(this.link, { giveUp, caller }).pipeline(commands);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Reports whether a command that failed may have been done. */
  mayExist(command: Command): boolean {
    return this.kind !== "read" && this.#inDoubt.has(command);
  }

  /** Returns the error for the caller. It leaves `last` as it is, because other calls may share it. */
  explain(last: Error, mayExist: boolean): Error {
    if (!this.timeout || !(mayExist || this.link.retryable(last))) return last;
    const endings = this.kind === "add" ? ENDINGS.add : ENDINGS.write;
    // A refused connection to a host with several addresses has a code, but no message.
    const reason = last.message || (last as NodeJS.ErrnoException).code;
    const text = `${reason}; ${mayExist ? endings.unknown : endings.undone}`;
    return new UnavailableError(text, mayExist, last);
  }

  readonly #wrote = (commands: Command[], replies: unknown[]): void => {
    for (const [i, reply] of replies.entries()) {
      if (isError(reply) && ["", "INDOUBT"].includes(code(reply))) this.#inDoubt.add(commands[i]);
    }
  };

  #late(): Error {
    return new Error(`no reply within ${this.timeout} ms`);
  }
}
