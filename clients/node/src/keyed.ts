// Lets a message of a batch carry the keys of its job. A field for them would be signed or encrypted
// with the others.
import type { AddOptions } from "./options";
import { entryWords, type Fields } from "./values";

export const KEYS = Symbol("keys");

export type Keyed = Fields & { [KEYS]?: AddOptions };

/** Returns a copy without keys, so that they count in no other call that middleware makes. */
export function copyForMiddleware(message: Keyed): Keyed {
  const copy = { ...message };
  if (KEYS in copy) delete copy[KEYS];
  return copy;
}

/** Returns the places of messages in the order of their payloads. A Map would be slow: V8 hashes no long string. */
function byPayload(messages: readonly Fields[]): number[] {
  const payloads = messages.map(({ data }) => (typeof data === "string" ? data : ""));
  return [...payloads.keys()].sort((a, b) => Number(payloads[a] > payloads[b]) - Number(payloads[a] < payloads[b]));
}

/** Lets the keys of a batch follow their payloads through middleware, which may pass it on several times. */
export class Origins {
  readonly #originals: readonly Keyed[];
  /** For each place, the original whose keys it has got last. */
  #owners: readonly Keyed[];
  /**
   * Set once a payload was new. A message may then be built from another one, so the keys stay in
   * their places. Other keys in a later attempt would lose jobs.
   */
  #fixed = false;

  constructor(originals: readonly Keyed[]) {
    this.#originals = originals;
    this.#owners = originals;
  }

  /** Gives the messages that middleware has passed on their keys back. */
  restore(passed: readonly Fields[]): readonly Keyed[] {
    if (!this.#originals.some((message) => message[KEYS])) return passed;
    for (const message of passed) entryWords(message); // a copy would turn an array into fields
    const keeps = (owners: readonly Keyed[]) => passed.every(({ data }, place) => data === owners[place].data);
    if (!this.#fixed && !keeps(this.#owners)) {
      const before = byPayload(this.#originals);
      const owners = [...this.#originals];
      for (const [rank, place] of byPayload(passed).entries()) owners[place] = this.#originals[before[rank]];
      if (keeps(owners)) this.#owners = owners;
      else this.#fixed = true;
    }
    return passed.map((message, place) => ({ ...message, [KEYS]: this.#owners[place][KEYS] }));
  }
}
