// Describes what a handler threw. The properties of an error stay out, because those of HTTP clients
// have passwords.
import { inspect } from "node:util";

const MAX_BYTES = 4096; // the server keeps no more
const MAX_ERRORS = 8;

/** Returns the errors in an AggregateError, and none for any other value. */
export function membersOf(thrown: unknown): unknown[] {
  const group = thrown as Partial<AggregateError> | undefined;
  const isGroup = thrown instanceof AggregateError || group?.name === "AggregateError"; // a sandbox has its own class
  return isGroup && Array.isArray(group?.errors) ? group.errors : [];
}

/** An error and its causes, with nothing but their names, messages and stacks. */
export class Report {
  /** A copy of the error, for the log. */
  readonly error: Error;
  readonly #seen = new Set<unknown>();
  readonly #headlines: string[] = [];
  readonly #stacks: string[] = [];

  constructor(thrown: unknown) {
    this.error = this.#copy(thrown, "");
  }

  /** Returns the text for the server, which counts dead letters by the first line. */
  text(preface?: string): string {
    const headlines = preface ? [preface, ...this.#headlines] : this.#headlines;
    const share = Math.floor(MAX_BYTES / headlines.length) - 1; // a long message leaves room for its causes
    return cut([...headlines.map((line) => cut(line, share)), ...this.#stacks].join("\n"), MAX_BYTES);
  }

  #copy(thrown: unknown, label: string): Error {
    this.#seen.add(thrown);
    const { name, message, stack, cause } = Object(thrown) as Record<string, unknown>;
    const members = membersOf(thrown);
    const copy = members.length ? new AggregateError([]) : new Error();
    const isErrorLike = typeof message === "string" || typeof stack === "string";
    hide(copy, "name", isErrorLike && typeof name === "string" ? name : "Error");
    hide(copy, "message", typeof message === "string" ? message : describe(thrown, stack));
    const headline = isErrorLike ? String(copy) : copy.message;
    const frames = typeof stack === "string" ? framesOf(stack, copy.message) : "";
    copy.stack = frames ? `${String(copy)}\n${frames}` : String(copy);
    this.#headlines.push(label + headline);
    if (frames) this.#stacks.push(`stack of ${copy.name}:\n${frames}`);

    if (cause !== undefined && cause !== null && this.#takes(cause)) {
      hide(copy, "cause", this.#copy(cause, "caused by "));
    }
    for (const member of members) {
      if (this.#takes(member)) (copy as AggregateError).errors.push(this.#copy(member, "including "));
    }
    return copy;
  }

  #takes(thrown: unknown): boolean {
    return this.#seen.size < MAX_ERRORS && !this.#seen.has(thrown);
  }
}

/** Sets a property that is not enumerable, like those of Node's own errors. */
function hide(error: Error, name: string, value: unknown): void {
  Object.defineProperty(error, name, { value, writable: true, configurable: true });
}

/** Stands in for the message of a value that has none. */
function describe(thrown: unknown, stack: unknown): string {
  return typeof stack === "string" ? stack.split("\n", 1)[0] : inspect(thrown, { depth: 0 });
}

/** Returns a stack without its first lines, if these only repeat the name and the message. */
function framesOf(stack: string, message: string): string {
  const lines = stack.split("\n");
  const count = message.split("\n").length;
  const head = lines.slice(0, count).join("\n");
  return /^\s+at /.test(head) || !head.endsWith(message) ? stack : lines.slice(count).join("\n");
}

/** Shortens a text to so many bytes, between two characters. */
function cut(text: string, bytes: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read);
}
