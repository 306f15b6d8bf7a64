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

/** Gives the messages that middleware has passed on their keys back. */
export function withOwnKeys(messages: readonly Fields[], keys: Keyed[typeof KEYS][]): Keyed[] {
  for (const message of messages) entryWords(message); // a copy would turn an array into fields
  return messages.map((message, place) => ({ ...message, [KEYS]: keys[place] }));
}
