// The types that a handler uses.
import { entryWords, type Fields, milliseconds, nonempty, pairs, type Word } from "./values";

/** A return acknowledges the message, and an exception fails the attempt. A promise is awaited. */
export type Handler<T = unknown> = (message: Message<T>) => unknown;

/** No retry can help: the message becomes a dead letter at once. */
export class Permanent extends Error {
  override name = "Permanent";
}

/** The message comes again after some milliseconds, and this attempt does not count. */
export class Later extends Error {
  override name = "Later";
  readonly delay: number;

  constructor(delay: number) {
    super(`try again in ${delay} ms`);
    this.delay = milliseconds("Later", delay, -Infinity);
  }
}

/** One delivery of an entry of a stream. T is the type of its JSON payload. */
export class Message<T = unknown> {
  readonly fields: Record<string, string>;
  /** @internal */
  result?: { stream: string; words: Word[] };
  readonly #words: (string | Buffer)[];
  #aborter?: AbortController; // costs more than the rest of a message, so it is made on demand

  /** `words` has the names and values of the fields in turn. */
  constructor(
    readonly stream: string,
    readonly id: string,
    words: (string | Buffer)[],
    readonly attempt = 1,
  ) {
    this.#words = words;
    this.fields = pairs(words);
  }

  /** Aborts if the delivery is lost, or `timeout` or `stopTimeout` is over. Throw then. */
  get signal(): AbortSignal {
    this.#aborter ??= new AbortController();
    return this.#aborter.signal;
  }

  /** Returns the exact bytes of a field. */
  raw(name: string): Buffer | undefined {
    for (let i = this.#words.length - 2; i >= 0; i -= 2) {
      if (this.#words[i].toString() === name) return Buffer.from(this.#words[i + 1]);
    }
    return undefined;
  }

  /** Returns the JSON payload. Throws Permanent if there is none, or if `check` throws. */
  json(): T;
  json<U>(check: (value: unknown) => U): U;
  json(check = (value: unknown) => value): unknown {
    if (this.fields.data === undefined) throw new Permanent("the field data is missing");
    try {
      return check(JSON.parse(this.fields.data));
    } catch (error) {
      throw new Permanent(`the field data is not the expected JSON: ${String(error)}`);
    }
  }

  /**
   * Names a message that the server adds exactly once, as it acknowledges this one. In a cluster
   * both streams must share a slot, as "orders" and "{orders}:invoices" do.
   */
  setResult(stream: string, fields: Fields): void {
    this.result = { stream: nonempty("stream", stream), words: entryWords(fields) };
  }

  /** @internal */
  abort(reason: Error): void {
    this.#aborter ??= new AbortController();
    this.#aborter.abort(reason);
  }
}
