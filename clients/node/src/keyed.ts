// Lets a message of a batch carry the keys of its job. A field for them would be signed or encrypted
// with the others. A symbol is not, and `{ ...fields }` copies it.
import type { AddOptions } from "./options";
import type { Fields } from "./values";

export const KEYS = Symbol("keys");
export const BATCH = Symbol("batch");
const ORIGIN = Symbol("origin");

export type Keyed = Fields & { [KEYS]?: AddOptions; [ORIGIN]?: number };

/** The jobs of one call. Its options carry them, for an override of addMany that builds its messages anew. */
export class Batch {
  #byData?: Map<unknown, Keyed>;

  constructor(private readonly jobs: Keyed[]) {}

  /** Finds the job of each message by its data, or else by its place in the whole batch. */
  static rekeyed(options: object, messages: Keyed[], whole: boolean): Keyed[] {
    const batch = (options as { [BATCH]?: Batch } | null)?.[BATCH];
    if (!batch || messages.some((message) => message[KEYS])) return messages;
    const byData = (batch.#byData ??= new Map(batch.jobs.map((job) => [job.data, job])));
    const byPlace = whole && messages.length === batch.jobs.length ? batch.jobs : [];
    return messages.map((message, place) => {
      let origin = byPlace.at(place);
      if (origin?.data !== message.data) origin = byData.get(message.data) ?? origin;
      return origin?.job === message.job ? { ...message, [KEYS]: origin?.[KEYS] } : message;
    });
  }
}

/** Returns the options of a call with the keys that a message carries. The call's own keys win. */
export function optionsFor(message: Keyed, options: AddOptions): AddOptions {
  const keys = Batch.rekeyed(options, [message], false)[0]?.[KEYS];
  if (!keys) return options;
  return { ...keys, ...Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) };
}

/** Returns a copy for middleware. It has its index in place of its keys, which so count in no other call. */
export function copyForMiddleware({ [KEYS]: keys, ...fields }: Keyed, index: number): Keyed {
  return { ...fields, ...(keys && { [ORIGIN]: index }) };
}

/** Gives the messages that middleware has passed on their keys back. */
export function restoreKeys(originals: Keyed[], passed: readonly Keyed[]): readonly Keyed[] {
  if (!originals.some((message) => message[KEYS])) return passed;
  const found = new Set(passed.map((message) => message[ORIGIN]));
  const byData = new Map<unknown, number[]>(); // structuredClone drops symbols
  for (const [i, { data }] of originals.entries()) {
    if (!byData.has(data)) byData.set(data, []);
    if (!found.has(i)) byData.get(data)?.push(i);
  }
  let indexes = passed.map((message, place) => message[ORIGIN] ?? byData.get(message.data)?.shift() ?? place);
  if (new Set(indexes).size === 1) indexes = [...passed.keys()]; // all are built from one
  if (new Set(indexes).size < indexes.length) {
    throw new TypeError("addMiddleware must pass on each job with a key once, and a rebuilt one in its place");
  }
  return passed.map((message, place) => ({ ...message, [KEYS]: originals[indexes[place]][KEYS] }));
}
