// A client for unit tests. It answers the commands of a queue, so all the queue's checks apply.
import { types } from "node:util";
import { Report } from "./errors";
import { Link } from "./link";
import { attemptOf, checkHandler, GENERATOR, type Handler, Message, outcomeOfFailure } from "./message";
import { aroundHandler, checkMiddleware, type Middleware } from "./middleware";
import { checkNames } from "./options";
import type { TraceRow } from "./status";
import { type Command, pairs, parseMs, whole, type Word } from "./values";

/** A message that a FakeClient has got. Without the option, `delay` and `ttl` are 0, and `unique` is "". */
export interface Added {
  stream: string;
  id: string;
  fields: Record<string, string>;
  delay: number;
  ttl: number;
  unique: string;
}

export interface Scheduled {
  stream: string;
  name: string;
  fields: Record<string, string>;
}

export interface RunOptions {
  middleware?: readonly Middleware[];
  /** The default is 1. */
  attempt?: number;
  lastAttempt?: boolean;
}

interface Recorded {
  added: Added;
  words: (string | Buffer)[];
  event?: "acked" | "retry" | "dead-letter" | "deleted"; // the last one after it was added
  attempts: number;
  error: string;
  due: number;
}

const EVENTS = { done: "acked", failed: "retry", postponed: "retry", dead: "dead-letter" } as const;

/** Takes the place of an ioredis client. It opens no socket, and only records: no time passes. */
export class FakeClient {
  /** @internal */
  readonly link: Link = new FakeLink((command) => this.#answer(command));
  readonly #messages = new Map<string, Recorded>(); // by id
  readonly #schedules = new Map<string, Scheduled>(); // by stream and name

  /** Lists the messages of one stream or of all, in order, but for the cancelled ones. */
  added(stream?: string): Added[] {
    const kept = [...this.#messages.values()].filter(({ event }) => event !== "deleted");
    return kept.map(({ added }) => added).filter((added) => stream === undefined || added.stream === stream);
  }

  schedules(stream?: string): Scheduled[] {
    return [...this.#schedules.values()].filter((schedule) => stream === undefined || schedule.stream === stream);
  }

  /** Runs a handler once, as a worker would, and throws its error. Its result counts as added. */
  async run<T>(handler: Handler<T>, added: Added | Scheduled, options: RunOptions = {}): Promise<void> {
    checkHandler(handler);
    checkNames(options, ["middleware", "attempt", "lastAttempt"]);
    if (!added?.fields) throw new TypeError("run takes an element of added() or schedules()");
    const run = aroundHandler(checkMiddleware("middleware", options.middleware), handler as Handler);
    const attempt = whole("attempt", options.attempt ?? 1, 1);
    const id = "id" in added ? added.id : "0-1";
    const known = this.#messages.get(id);
    const record = known?.added === added ? known : undefined;
    const words = record?.words ?? Object.entries(added.fields).flat();
    const m = new Message(added.stream, id, words, attempt, options.lastAttempt);
    try {
      if (types.isGeneratorObject(await run(m))) throw new TypeError(GENERATOR);
    } catch (error) {
      const outcome = outcomeOfFailure(attemptOf(m), error);
      const failure = { attempts: attempt, error: new Report(error).text() };
      Object.assign(record ?? {}, { event: EVENTS[outcome] }, outcome === "postponed" ? {} : failure);
      throw error;
    }
    Object.assign(record ?? {}, { event: EVENTS.done, attempts: attempt });
    const { result } = attemptOf(m);
    if (result) this.#add(result.stream, result.words);
  }

  #answer([name, ...words]: Command): unknown {
    if (name === "XADD") return this.#add(String(words[0]), words.slice(4)); // after IDMP and its two words
    if (name === "XTRACE") return this.#trace(this.#find(words[0], words[1]));
    if (name === "EVAL") return this.#cancel(this.#find(words[2], words[3]));
    if (name === "XSCHEDULE") return this.#schedule(words);
    throw new TypeError(`FakeClient has no command ${name}`);
  }

  #add(stream: string, args: Word[]): string {
    const { options, words } = split(args);
    const id = `${this.#messages.size + 1}-0`;
    const delay = parseMs(options.DELAY ?? "0");
    const ttl = parseMs(options.TTL ?? "0");
    const added = { stream, id, fields: pairs(words), delay, ttl, unique: options.UNIQUE ?? "" };
    this.#messages.set(id, { added, words, attempts: 0, error: "", due: Date.now() + delay });
    return id;
  }

  #find(stream: Word, id: Word): Recorded | undefined {
    const record = this.#messages.get(String(id));
    return record?.added.stream === stream ? record : undefined;
  }

  #trace(record?: Recorded): TraceRow[] {
    if (!record) return [];
    const { added, event, attempts, error, due } = record;
    if (!event) return [[due, added.delay ? "delayed" : "added", "", "", 0]];
    if (event === "deleted") return [[0, event, "", "", 0]];
    return [[0, event, null, "", attempts], [0, "error", null, error, 0]];
  }

  #cancel(record?: Recorded): number {
    if (!record || (record.event && record.event !== "retry")) return 0;
    record.event = "deleted";
    return 1;
  }

  #schedule([verb, stream, name, ...args]: Word[]): number {
    const key = JSON.stringify([stream, name]);
    if (verb === "DEL") return Number(this.#schedules.delete(key));
    this.#schedules.set(key, { stream: String(stream), name: String(name), fields: pairs(split(args).words) });
    return Date.now();
  }
}

/** Separates the options of XADD or XSCHEDULE SET from the fields, which follow the id `*`. */
function split(args: Word[]) {
  const options: Record<string, string | undefined> = {};
  let i = 0;
  while (args[i] !== "*") {
    options[String(args[i])] = String(args[i + 1]);
    i += args[i] === "REPLACE" ? 1 : 2;
  }
  return { options, words: args.slice(i + 1) as (string | Buffer)[] };
}

function refuseWorker(): never {
  throw new TypeError("a FakeClient serves no worker: call its run(handler, added)");
}

class FakeLink extends Link {
  constructor(private readonly answer: (command: Command) => unknown) {
    super({ failsOver: false, leader: refuseWorker, forgetLeaders: refuseWorker });
  }

  override send(commands: Command[]): Promise<unknown[]> {
    return Promise.resolve(commands.map(this.answer));
  }

  override fork(): Link {
    return refuseWorker();
  }
}
