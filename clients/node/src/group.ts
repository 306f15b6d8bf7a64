import { Keeper } from "./keep";
import { code, isError, type Retrier } from "./link";
import { type Details, type Logger, writeLog } from "./log";
import type { Settings } from "./options";
import { pairs, parseMs, quoteWord } from "./values";

const RETENTION = ["DELETEACKED", "MAXLEN", "MAXAGE", "MAXBYTES", "TTL", "TTLFIELD"];

/** A worker's consumer group in one stream: creates it, and follows its options. */
export class Group {
  readonly where: [stream: string, group: string];
  /** A delivery lasts so many milliseconds without a heartbeat. */
  lease = Infinity;
  /** The number of the worker's unsettled deliveries in this stream, but for the vacated ones. */
  unsettled = 0;
  #options: Record<string, string> = {};
  readonly #keeper?: Keeper;
  readonly #warnedJobs = new Set<string>();

  constructor(
    readonly stream: string,
    private readonly settings: Settings,
  ) {
    this.where = [stream, settings.group];
    if (settings.keep) this.#keeper = new Keeper(this, settings.keep);
  }

  log(level: keyof Logger, event: string, details: Details = {}, error?: Error): void {
    const { logger, group } = this.settings;
    writeLog(logger, level, event, { stream: this.stream, group, ...details }, error);
  }

  /** Creates the group only if it is missing, which takes memory and a permission. */
  async join(server: Retrier): Promise<void> {
    const wanted = Object.entries(this.settings.groupOptions);
    try {
      await this.#fetch(server);
    } catch (error) {
      if (!["NOGROUP", "ERR"].includes(code(error))) throw error;
      const options = ["MKSTREAM", "RETRY", "yes", ...wanted.flat()];
      const reply = await server.ask("XGROUP", "CREATE", ...this.where, 0, ...options);
      if (isError(reply) && code(reply) !== "BUSYGROUP") throw reply;
      await this.#fetch(server);
    }
    // No delivery has this id. A worker that may not acknowledge must fail before it runs a handler.
    await server.call("XDELIVERY", ...this.where, "EXTEND", "IDS", 1, "0-0", "1:1");
    await this.maintain(server);
    for (const [option, value] of wanted) {
      const from = this.#options[option];
      if (inMs(from) === inMs(value)) continue;
      await this.#set(server, option, value);
      this.log("info", "changed an option", { option, from, to: this.#options[option] });
    }
    await this.#warnOfQuickAttempts(server);
    await this.#warnOfRetention(server);
  }

  /** Restores the options that the worker needs. */
  async maintain(server: Retrier): Promise<void> {
    if (this.#options.VISIBILITY === "0") {
      await this.#set(server, "RETRY", "yes");
      if (this.#options.VISIBILITY === "0") {
        throw new RangeError("the group or its policy sets VISIBILITY 0, so no message would be retried");
      }
      this.log("info", "switched RETRY on");
    }
    await this.#keeper?.check(server);
  }

  /** Takes the reply of XGROUP CFGGET. */
  update(reply: unknown): void {
    this.#options = pairs(reply);
    const { VISIBILITY, SINGLE = "0" } = this.#options;
    this.lease = Math.min(parseMs(VISIBILITY) || Infinity, parseMs(SINGLE) || Infinity);
  }

  get visibility(): number {
    return parseMs(this.#options.VISIBILITY);
  }

  /** Reports whether a failure of this attempt makes a dead letter. */
  isLast(attempt: number): boolean {
    const attempts = Number(this.#options.MAXDELIVER);
    return attempts > 0 && attempt >= attempts;
  }

  /** Warns once for each job that wants more attempts than MAXDELIVER. */
  warnOfCeiling(job: string, attempts: number): void {
    const limit = Number(this.#options.MAXDELIVER);
    if (!limit || attempts <= limit || this.#warnedJobs.has(job)) return;
    this.#warnedJobs.add(job);
    const fix = `XGROUP CFGSET ${this.where.map(quoteWord).join(" ")} MAXDELIVER ${attempts}`;
    this.log("warn", "the job wants more attempts than its group allows", { job, attempts, limit, fix });
  }

  /** Adds jitter to a job's backoff or to BACKOFF, so that messages that failed together come back apart. */
  retryDelay(attempt: number, backoff?: readonly number[]): number {
    const waits = backoff ?? this.#options.BACKOFF.split(",").map(parseMs);
    const delay = Math.floor((waits[attempt - 1] ?? waits.at(-1)) * (1 + Math.random() / 4));
    return backoff ? Math.max(delay, 1) : delay; // without a DELAY, the server would apply BACKOFF
  }

  /** Call it after a read that got nothing, because the server does not always know the lag. */
  async isEmpty(server: Retrier): Promise<boolean> {
    const rows = ((await server.call("XINFO", "GROUPS", this.stream)) as unknown[]).map(pairs);
    return rows.some((row) => row.name === this.settings.group && !Number(row.pending) && !Number(row.lag));
  }

  async #fetch(server: Retrier): Promise<void> {
    this.update(await server.call("XGROUP", "CFGGET", ...this.where));
  }

  async #set(server: Retrier, option: string, value: string): Promise<void> {
    const reply = await server.ask("XGROUP", "CFGSET", ...this.where, option, value);
    if (isError(reply)) {
      reply.message += ` (the group needs ${option} ${value})`;
      throw reply;
    }
    await this.#fetch(server);
  }

  async #warnOfRetention(server: Retrier): Promise<void> {
    const reply = await server.ask("XCFGGET", this.stream);
    if (isError(reply)) return; // a worker needs no permission for XCFGGET
    const options = pairs(reply);
    if (this.settings.keep) {
      if (this.settings.keep !== "0ms" && options.DELETEACKED === "yes") this.log("warn", "DELETEACKED wins over KEEP");
    } else if (!options.KEEP && RETENTION.every((name) => ["no", "0", ""].includes(options[name]))) {
      const fix = `pass { keep: 86_400_000 }, or send XCFGSET ${quoteWord(this.stream)} KEEP 1d`;
      this.log("warn", "finished messages are never deleted", { fix });
    }
  }

  async #warnOfQuickAttempts(server: Retrier): Promise<void> {
    const chosen = this.settings.groupOptions.BACKOFF || this.#options.RETRY === "yes";
    const attempts = Number(this.#options.MAXDELIVER);
    if (chosen || this.#options.BACKOFF !== "1s" || attempts < 2 || attempts > 60) return;
    const reply = await server.ask("XPOLICY", "EXPLAIN", ...this.where);
    const rows = isError(reply) ? [] : (reply as Buffer[][]);
    if (rows.some(([name, , source]) => String(name) === "BACKOFF" && String(source) !== "default")) return;
    const fix = `XGROUP CFGSET ${this.where.map(quoteWord).join(" ")} RETRY yes`;
    this.log("warn", "attempts end within seconds", { fix });
  }
}

/** Gives equal durations in the value of an option the same spelling. */
function inMs(value: string): string {
  return value.replace(/\d+[a-z]+/g, (duration) => String(parseMs(duration)));
}
