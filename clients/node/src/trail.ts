// Follows the messages of a batch through middleware, which may reorder and copy them.
import type { Fields } from "./values";

function payloadOf(message?: Fields): string {
  const data = message?.data;
  return data instanceof Uint8Array ? Buffer.from(data).toString("latin1") : String(data);
}

/** Knows a batch as a middleware has got it. */
export class Trail {
  /** For each message, the index that it had in the call. */
  readonly origins: number[];
  readonly #payloads: string[];
  readonly #places: Map<Fields, number>;

  constructor(messages: readonly Fields[], origins = [...messages.keys()]) {
    this.origins = origins;
    this.#payloads = Array.from(messages, payloadOf);
    this.#places = new Map(Array.from(messages, (message, place) => [message, place]));
  }

  /**
   * Returns the trail of the messages that the middleware has passed on. A message keeps its origin.
   * Copies get those of their payloads if these are unchanged, or else the rest in their order.
   */
  follow(messages: readonly Fields[]): Trail {
    if (messages?.length !== this.origins.length) return this; // a later middleware may restore the number
    const next = new Trail(messages, []);
    const unseen = new Set(this.origins.keys());
    let copies: number[] = [];
    for (const place of this.origins.keys()) {
      const from = this.#places.get(messages[place]) ?? -1;
      if (unseen.delete(from)) next.origins[place] = this.origins[from];
      else copies.push(place);
    }
    let missing = [...unseen];
    const after = next.#byPayload(copies);
    const before = this.#byPayload(missing);
    if (after.every((place, i) => next.#payloads[place] === this.#payloads[before[i]])) {
      copies = after;
      missing = before;
    }
    for (const [i, place] of copies.entries()) next.origins[place] = this.origins[missing[i]];
    return next;
  }

  #byPayload(places: number[]): number[] {
    const payloads = this.#payloads;
    return places.toSorted((a, b) => Number(payloads[a] > payloads[b]) - Number(payloads[a] < payloads[b]));
  }
}
