// Lets a message of a batch carry the keys of its job through middleware. A field for them would be
// signed or encrypted with the others. A symbol is not, and `{ ...fields }` copies it.
import type { AddOptions } from "./options";
import { entryWords, type Fields } from "./values";

export const KEYS = Symbol("keys");
const ORIGIN = Symbol("origin");

export type Keyed = Fields & { [KEYS]?: AddOptions; [ORIGIN]?: symbol };

/** Returns the marks, but none that occurs twice: one message may be the template of others. */
function unshared<T>(marks: T[]): (T | undefined)[] {
  const shared = new Map<T, boolean>();
  for (const mark of marks) shared.set(mark, shared.has(mark));
  return marks.map((mark) => (shared.get(mark) ? undefined : mark));
}

/** Returns a copy for middleware. It has a mark in place of its keys, which so count in no other call. */
export function copyForMiddleware({ [KEYS]: keys, ...fields }: Keyed, mark: symbol): Keyed {
  return { ...fields, ...(keys && { [ORIGIN]: mark }) };
}

/** Gives the messages that middleware has passed on their keys back. */
export function restoreKeys(originals: Keyed[], marks: symbol[], passed: readonly Keyed[]): readonly Keyed[] {
  if (!originals.some((message) => message[KEYS])) return passed;
  for (const message of passed) entryWords(message); // a copy would turn an array into fields
  const indexOf = new Map<unknown, number>(marks.map((mark, index) => [mark, index]));
  const marked = unshared(passed.map((message) => indexOf.get(message[ORIGIN])));
  const found = new Set(marked);
  const byData = new Map<unknown, number[]>(); // structuredClone drops symbols
  for (const [i, { data }] of originals.entries()) {
    if (!byData.has(data)) byData.set(data, []);
    if (!found.has(i)) byData.get(data)?.push(i);
  }
  const guessed = passed.map((message, place) => marked[place] ?? byData.get(message.data)?.shift() ?? place);
  // Changed data can equal that of another job, and a template passes on its mark.
  const placed = marked.map((mark, place) => (passed[place].data === originals[place].data ? place : (mark ?? place)));
  const indexes = [guessed, placed].find((list) => new Set(list).size === list.length);
  if (!indexes) {
    throw new TypeError("addMiddleware must pass on each job with a key once, and a rebuilt one in its place");
  }
  return passed.map((message, place) => ({ ...message, [KEYS]: originals[indexes[place]][KEYS] }));
}
