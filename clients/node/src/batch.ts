// Keeps the keys of jobs whose messages an override of addMany builds anew, as JSON would.
import { AsyncLocalStorage } from "node:async_hooks";
import { isDeepStrictEqual } from "node:util";
import { type Keyed, KEYS, unshared } from "./keyed";
import type { AddOptions } from "./options";

const running = new AsyncLocalStorage<Batch | undefined>();

/** The jobs that one call has given to an override. */
export class Batch {
  readonly #keys: (AddOptions | undefined)[];
  readonly #byData = new Map<unknown, AddOptions | undefined>();
  #over = false; // a timer may keep the context of the call

  constructor(
    private readonly stream: unknown,
    private readonly name: string,
    jobs: Keyed[],
  ) {
    this.#keys = jobs.map((job) => job[KEYS]);
    for (const { data, [KEYS]: keys } of jobs) {
      const clear = !this.#byData.has(data) || isDeepStrictEqual(this.#byData.get(data), keys);
      this.#byData.set(data, clear ? keys : undefined);
    }
  }

  async run(addMany: () => Promise<string[]>): Promise<string[]> {
    try {
      return await running.run(this, addMany);
    } finally {
      this.#over = true;
    }
  }

  /** Knows a job by its data, by the keys that only it carries, or by its place in the whole batch. */
  match(stream: string, messages: Keyed[], whole: boolean): Keyed[] {
    const carried = unshared(messages.map((message) => message[KEYS]));
    return messages.map((message, place) => {
      let keys = (message.job === this.name ? this.#byData.get(message.data) : undefined) ?? carried[place];
      if (!keys && !this.#over && stream === this.stream && String(message.job ?? this.name) === this.name) {
        if (!whole || messages.length !== this.#keys.length) {
          throw new TypeError("an override of addMany must pass on rebuilt jobs with keys in one call");
        }
        keys = this.#keys[place];
      }
      return { ...message, [KEYS]: keys };
    });
  }
}

/** Gives each message the keys of its job. `whole` says that they may be all of their batch. */
export function findKeys(stream: string, messages: Keyed[], whole: boolean): Keyed[] {
  return running.getStore()?.match(stream, messages, whole) ?? messages;
}

/** Runs middleware, whose own additions are no jobs of the batch. */
export function outsideBatch<T>(call: () => T): T {
  return running.getStore() ? running.run(undefined, call) : call();
}
