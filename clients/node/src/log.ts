// Writes the records of a worker's log.
import { inspect } from "node:util";
import { isError } from "./link";

export type Logger = Record<"info" | "warn", (line: string) => unknown> & {
  /** The record of a dead message has a copy of its error, with name, message, stack and causes. */
  error: (line: string, error?: Error) => unknown;
};

export type Details = Record<string, string | number | Error>;

export const STDERR: Logger = {
  info: console.error,
  warn: console.error,
  error: (line, error) => (error ? console.error("%s\n%s", line, inspect(error)) : console.error(line)),
};

const PINO_HOOKS = Symbol.for("pino.hooks");

interface Pino {
  [PINO_HOOKS]?: { logMethod?: unknown };
  child?: unknown;
  error: (error: Error, line: string) => void;
}

export function writeLog(logger: Logger, level: keyof Logger, event: string, details: Details, error?: Error): void {
  const line = `${event} ${Object.entries(details).map(([name, value]) => `${name}=${quote(value)}`).join(" ")}`;
  if (!error) logger[level](line);
  else if (takesErrorFirst(logger)) logger.error(error, line);
  else logger.error(line, error);
}

/** pino drops an error that follows the line, unless its user's hook logMethod arranges the arguments. */
function takesErrorFirst(logger: object): logger is Pino {
  const { [PINO_HOOKS]: hooks, child, error } = logger as Partial<Pino>;
  const replaced = error?.length === 2; // by a function of the line and the error
  return typeof child === "function" && typeof hooks === "object" && !hooks?.logMethod && !replaced;
}

function quote(value: Details[string]): string {
  // A refused connection to a host with several addresses has a code, but no message.
  const text = String(isError(value) ? value.message || (value as NodeJS.ErrnoException).code : value);
  return /^[\w.,:{}/-]+$/.test(text) ? text : JSON.stringify(text);
}
