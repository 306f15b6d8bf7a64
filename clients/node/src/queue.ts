import { Call, UnavailableError } from "./call";
import { CANCEL_SCRIPT } from "./cancel";
import { FakeClient } from "./fake";
import { copyForMiddleware, type Keyed, KEYS, restoreKeys } from "./keyed";
import { code, isError, Link } from "./link";
import type { Handler } from "./message";
import { type AddMiddleware, aroundAdding, checkMiddleware } from "./middleware";
import type { AddManyOptions, AddOptions, CallOptions, QueueOptions, ScheduleOptions, WorkOptions } from "./options";
import { addWords, checkNames, scheduleWords, settingsOf, timeoutOf } from "./options";
import { MAX_TOKENS, withTokens } from "./producers";
import { type Client, serverOf, warnOfSelect } from "./server";
import { type Status, statusOf, type TraceRow } from "./status";
import { type Command, entryWords, type Fields, jsonFields, nonempty, type Word } from "./values";
import { stopOnSignals, Worker } from "./worker";

/** The idempotency key, the other options and the fields of one XADD. */
type Entry = { key?: string; head: Word[]; words: (string | Buffer)[] };

const BATCH_BYTES = 1 << 20;

/** Some messages were not confirmed. `ids` has "" for these, and the ids of the others. */
export class AddManyError extends Error {
  override name = "AddManyError";

  /** `mayExist` is false if none of the unconfirmed messages was added, or ever will be. */
  constructor(
    readonly ids: string[],
    cause: Error,
    readonly mayExist = true,
  ) {
    const confirmed = `${ids.filter(Boolean).length} of ${ids.length} messages are confirmed`;
    super(`${confirmed}${cause instanceof UnavailableError ? "; for the rest," : ":"} ${cause.message}`, { cause });
  }
}

/**
 * A stream on the server, Sentinel master or cluster of a client. T is the type of its JSON payload.
 * While the server is unavailable, calls retry for 30 seconds, and then throw the last error.
 * A `timeout` ends them sooner.
 */
export class Queue<T = unknown> {
  readonly stream: string;
  readonly #client?: Client;
  readonly #link: Link;
  readonly #timeout?: number;
  readonly #middleware: AddMiddleware[];

  constructor(client: Client | FakeClient, stream: string, options: QueueOptions = {}) {
    this.#link = client instanceof FakeClient ? client.link : linkOf(client);
    if (!(client instanceof FakeClient)) this.#client = client;
    this.stream = nonempty("stream", stream);
    checkNames(options, ["timeout", "addMiddleware"]);
    this.#timeout = timeoutOf(options);
    this.#middleware = checkMiddleware("addMiddleware", options.addMiddleware);
  }

  /** Adds a message once, and returns its id. If the call gives up, the message may exist. */
  async add(fields: Fields, options: AddOptions = {}): Promise<string> {
    const words = addWords(options);
    const key = options.idempotencyKey ?? "";
    if (key !== "") nonempty("idempotencyKey", key);
    const call = this.#call("add", options);
    const ids = await this.#adding([fields], entryWords, async ([entry]) => {
      const send = (name: string, token: number) =>
        call.send("XADD", this.stream, "IDMP", name, token, ...words, ...entry);
      return [String(await (key === "" ? withTokens(1, send) : send(key, 0)))];
    });
    return ids[0];
  }

  /** Adds a message with a JSON payload, which `Message.json` reads. */
  async addJSON(value: T, options?: AddOptions): Promise<string> {
    return this.add(jsonFields(value), options);
  }

  /** Adds messages in few round trips, each once. It is not atomic: see AddManyError. */
  async addMany(messages: Iterable<Fields>, options: AddManyOptions = {}): Promise<string[]> {
    return this.addEach(messages, options);
  }

  /** @internal Jobs with keys begin here: an override of addMany that builds its messages anew would lose those. */
  async addEach(messages: Iterable<Keyed>, options: AddManyOptions): Promise<string[]> {
    checkNames(options, ["delay", "ttl", "timeout"]);
    const shared = addWords(options);
    const { delay, ttl } = options;
    const encode = (message: Keyed): Entry => {
      const words = entryWords(message);
      const keys = message[KEYS];
      return { key: keys?.idempotencyKey, head: keys ? addWords({ ...keys, delay, ttl }) : shared, words };
    };
    const call = this.#call("add", options);
    return this.#adding([...messages], encode, (entries) => this.#addBatches(call, entries));
  }

  /** Deletes a message that is delayed, unread or waiting for a retry, and reports whether it did. */
  async cancel(id: string, options: CallOptions = {}): Promise<boolean> {
    checkNames(options, ["timeout"]);
    const entry = entryID(id, this.stream);
    return (await this.#call("write", options).send("EVAL", CANCEL_SCRIPT, 1, this.stream, entry)) === 1;
  }

  /** Makes or replaces a schedule, and returns the time of its next message. */
  async schedule(name: string, fields: Fields, options: ScheduleOptions): Promise<Date> {
    const words = [nonempty("name", name), ...scheduleWords(options), ...entryWords(fields)];
    return new Date(Number(await this.#call("write", options).send("XSCHEDULE", "SET", this.stream, ...words)));
  }

  /** Deletes a schedule, and reports whether it existed. */
  async unschedule(name: string, options: CallOptions = {}): Promise<boolean> {
    checkNames(options, ["timeout"]);
    return (await this.#call("write", options).send("XSCHEDULE", "DEL", this.stream, nonempty("name", name))) === 1;
  }

  /** Returns what has become of a message in a group. */
  async status(id: string, group: string, options: CallOptions = {}): Promise<Status> {
    checkNames(options, ["timeout"]);
    nonempty("group", group);
    try {
      const rows = await this.#call("read", options).send("XTRACE", this.stream, entryID(id, this.stream));
      return statusOf(rows as TraceRow[], group);
    } catch (error) {
      const isUnknown = code(error) === "ERR" && /no such key|Invalid stream ID/.test((error as Error).message);
      if (isUnknown) return statusOf([], group);
      throw error;
    }
  }

  /** Starts a worker of a consumer group in the background. It ignores signals. */
  start(group: string, handler: Handler<T>, options: WorkOptions = {}): Worker {
    if (this.#client) warnOfSelect(this.#client);
    return new Worker(this.#link, settingsOf(this.stream, group, options), handler as Handler);
  }

  /** Runs a worker until it ends. SIGINT and SIGTERM stop it. */
  async work(group: string, handler: Handler<T>, options?: WorkOptions): Promise<void> {
    await stopOnSignals(this.start(group, handler, options));
  }

  #call(kind: "add" | "write" | "read", options: CallOptions): Call {
    if (this.#client) warnOfSelect(this.#client);
    return new Call(this.#link, kind, timeoutOf(options) ?? this.#timeout);
  }

  /** Checks messages, and passes them through the middleware to `add`. */
  #adding<E>(messages: Keyed[], encode: (m: Keyed) => E, add: (entries: E[]) => Promise<string[]>): Promise<string[]> {
    const entries = messages.map(encode);
    if (!this.#middleware.length) return add(entries);
    const handed = messages.map(copyForMiddleware);
    const wrapped = aroundAdding(this.#middleware, async (addition) => {
      if (addition.messages.length !== entries.length) {
        throw new TypeError("addMiddleware may change the fields of messages, but not their number");
      }
      return add(restoreKeys(messages, handed, addition.messages).map(encode));
    });
    return wrapped({ stream: this.stream, messages: [...handed] });
  }

  async #addBatches(call: Call, entries: Entry[]): Promise<string[]> {
    const ids: string[] = [];
    for (const batch of batches(entries)) {
      await withTokens(batch.length, async (name, first) => {
        const commands = batch.map(({ key, head, words }, i): Command => {
          return ["XADD", this.stream, "IDMP", key ?? name, key ? 0 : first + i, ...head, ...words];
        });
        const replies = await call.pipeline(commands);
        ids.push(...replies.map((reply) => (isError(reply) ? "" : String(reply))));
        const error = replies.find(isError);
        if (!error) return;
        const mayExist = commands.some((command, i) => isError(replies[i]) && call.mayExist(command));
        throw new AddManyError(entries.map((_, i) => ids[i] ?? ""), call.explain(error, mayExist), mayExist);
      });
    }
    return ids;
  }
}

/** Drops the queue's name, or its hash, from the id of a Django task. The id of another queue stays invalid. */
function entryID(id: string, stream: string): string {
  const [entry] = nonempty("id", id).split("@", 1);
  const name = id.slice(entry.length + 1);
  return stream.endsWith(name) || /^[0-9a-f]{16}$/.test(name) ? entry : id;
}

const links = new WeakMap<Client, Link>();

/** Returns the link that all queues of a client share. It closes with the client. */
function linkOf(client: Client): Link {
  const known = links.get(client);
  if (known) return known;
  const link = new Link(serverOf(client));
  links.set(client, link);
  client.on("end", () => link.close());
  return link;
}

function* batches(entries: Entry[]) {
  let start = 0;
  let size = 0;
  for (let end = 1; end <= entries.length; end++) {
    for (const word of entries[end - 1].words) size += word.length;
    if (end - start === MAX_TOKENS || size >= BATCH_BYTES || end === entries.length) {
      yield entries.slice(start, end);
      start = end;
      size = 0;
    }
  }
}
