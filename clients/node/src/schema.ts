// Writes and reads JSON payloads, with the caller's validator if there is one.
import { inspect } from "node:util";

/** The part of Standard Schema that the library uses. zod, valibot and ArkType implement it. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1;
    readonly validate: (value: unknown) => Verdict<Output> | Promise<Verdict<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Verdict<T> = { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export function isSchema(value: unknown): value is StandardSchema {
  return typeof (value as Partial<StandardSchema> | undefined)?.["~standard"]?.validate === "function";
}

/** Returns the schema's output, or throws what `refusal` makes of its issues. */
export function validate<T>(
  schema: StandardSchema<unknown, T>,
  value: unknown,
  refusal: (issues: string) => Error,
): T | Promise<T> {
  const take = (verdict: Verdict<T>) => {
    if (verdict.issues) throw refusal(verdict.issues.map(describe).join("; "));
    return verdict.value;
  };
  const verdict = schema["~standard"].validate(value);
  return "then" in verdict ? verdict.then(take) : take(verdict);
}

function describe({ message, path }: Issue): string {
  const keys = Array.from(path ?? [], (step) => String(typeof step === "object" ? step.key : step));
  return keys.length ? `${keys.join(".")}: ${message}` : message;
}

/** Returns the JSON of a value, or throws what `refusal` makes of a part that JSON would change. */
export function exactJSON(value: unknown, refusal: (part: string) => Error): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, key, member: unknown) {
    const original = this[key]; // the member has passed through toJSON
    const isOptional = original === undefined && key !== "" && !Array.isArray(this);
    if (isOptional || (original === member && isPlain(original))) return member;
    const kind = original instanceof Date ? "a Date" : inspect(original, { depth: -1 });
    throw refusal(key ? `${kind} at ${JSON.stringify(key)}` : kind);
  });
}

function isPlain(value: unknown): boolean {
  if (typeof value !== "object") return ["string", "boolean"].includes(typeof value) || Number.isFinite(value);
  if (value === null || Array.isArray(value)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  return !prototype || !Object.getPrototypeOf(prototype); // a sandbox has its own Object.prototype
}
