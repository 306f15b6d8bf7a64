import { code, isError, type Retrier } from "./link";
import type { Details, Logger } from "./log";
import { pairs, parseMs, quoteWord } from "./values";

// Changes KEEP from ARGV[1] to ARGV[2], and if ARGV[3] is 1, only for a stream with one group. It
// returns 0 if another service came between the worker's reads and this write.
const SCRIPT = `
local options, keep = redis.call('XCFGGET', KEYS[1]), ''
for i = 1, #options, 2 do
  if options[i] == 'KEEP' then
    keep = options[i + 1]
  end
end
if keep ~= ARGV[1] or ARGV[3] == '1' and #redis.call('XINFO', 'GROUPS', KEYS[1]) > 1 then
  return 0
end
redis.call('XCFGSET', KEYS[1], 'KEEP', ARGV[2])
return 1`;
const TRIES = 4;

/** The part of a group that a keeper uses. */
interface Owner {
  readonly stream: string;
  log(level: keyof Logger, event: string, details: Details): void;
}

interface Change {
  from: string;
  maxAge: string;
  mayShorten: boolean;
}

/** Sets the option KEEP of a stream. No refusal stops the worker. */
export class Keeper {
  #due = 0;
  #seen = ""; // the last KEEP that was in force; it still counts after the stream has lost it
  #decided = false; // the stream has had the worker's value, or the worker has left a longer one
  #denied = false; // a further check cannot help
  #warned = false;

  constructor(
    private readonly group: Owner,
    private readonly keep: string,
  ) {}

  /** Replaces another value only once, so that two workers do not take turns. */
  async check(server: Retrier): Promise<void> {
    if (this.#denied || performance.now() < this.#due) return;
    this.#due = performance.now() + 60_000;
    const { stream } = this.group;
    let scripts = true;
    for (let i = 0; i < TRIES; i++) {
      const change = await this.#plan(server);
      if (!change) return;
      if (!scripts || this.#denied) return this.#report(change, await server.ask("XCFGSET", stream, "KEEP", this.keep));
      const reply = await server.ask("EVAL", SCRIPT, 1, stream, change.from, this.keep, Number(change.mayShorten));
      if (reply === 1) return this.#report(change, reply);
      scripts = !code(reply); // a worker needs no permission for EVAL
    }
  }

  /** Reads the stream's options, and returns a change if the worker should set KEEP. */
  async #plan(server: Retrier): Promise<Change | undefined> {
    const { stream } = this.group;
    const options = await server.ask("XCFGGET", stream);
    this.#denied = code(options) === "NOPERM";
    if (isError(options) && (!this.#denied || this.#decided)) return;
    const { KEEP: from = "", MAXAGE: maxAge = "" } = pairs(this.#denied ? [] : options);
    this.#seen = from || this.#seen;
    if (from && (this.#decided || ms(from) === ms(this.keep))) {
      this.#decided = true;
      return;
    }
    const change = { from, maxAge, mayShorten: ms(this.keep) < ms(this.#denied ? "forever" : this.#seen) };
    if (!change.mayShorten) return change;
    const groups = await server.ask("XINFO", "GROUPS", stream);
    if (Array.isArray(groups) && groups.length === 1) return change;
    this.#decided = true;
    const doubt = [options, groups].find(isError);
    const cause = doubt ? `other groups may need more: ${doubt.message}` : "the stream has other groups";
    const fix = `XCFGSET ${quoteWord(stream)} KEEP ${this.keep}`;
    this.#warnOnce("did not shorten KEEP", { from: this.#seen, to: this.keep, cause, fix });
  }

  /** Takes the reply to a write. */
  #report({ from, maxAge }: Change, reply: unknown): void {
    if (isError(reply)) {
      this.#denied ||= code(reply) === "NOPERM";
      return this.#warnOnce("cannot set KEEP", { error: reply });
    }
    this.#decided = true;
    this.#seen = this.keep;
    this.group.log("info", "changed an option", { option: "KEEP", from, to: this.keep });
    const byAge = ms(maxAge) > 0 && ms(maxAge) < ms(from || "forever");
    const [option, value] = byAge ? ["MAXAGE", maxAge] : ["KEEP", from];
    if (ms(this.keep) < ms(value)) {
      this.group.log("warn", "shortened the retention", { from: `${option} ${value}`, to: `KEEP ${this.keep}` });
    }
  }

  #warnOnce(event: string, details: Details): void {
    if (!this.#warned) this.group.log("warn", event, details);
    this.#warned = true;
  }
}

function ms(value: string): number {
  return value === "forever" ? Infinity : parseMs(value || "0");
}
