import { CANCEL_SCRIPT } from "./cancel";
import { isError, Link, Retrier } from "./link";
import type { Handler } from "./message";
import type { AddOptions, ScheduleOptions, WorkOptions } from "./options";
import { addWords, checkNames, scheduleWords, settingsOf } from "./options";
import { MAX_TOKENS, withTokens } from "./producers";
import { type Client, serverOf } from "./server";
import { entryWords, type Fields, jsonFields, nonempty } from "./values";
import { stopOnSignals, Worker } from "./worker";

const RETRY_MS = 30_000; // well below the default IDMP-DURATION, after which a retry would add a duplicate
const BATCH_BYTES = 1 << 20;

/** Some messages were not confirmed. `ids` has "" for these, and the ids of the others. */
export class AddManyError extends Error {
  override name = "AddManyError";

  constructor(
    readonly ids: string[],
    cause: Error,
  ) {
    super(`${ids.filter(Boolean).length} of ${ids.length} messages are confirmed: ${cause.message}`, { cause });
  }
}

/**
 * A stream on the server, Sentinel master or cluster of a client. T is the type of its JSON payload.
 * While the server is unavailable, calls retry for 30 seconds, and then throw the last error.
 */
export class Queue<T = unknown> {
  readonly stream: string;
  readonly #link: Link;

  constructor(client: Client, stream: string) {
    this.#link = linkOf(client);
    this.stream = nonempty("stream", stream);
  }

  /** Adds a message once, and returns its id. If the call gives up, the message may exist. */
  async add(fields: Fields, options: AddOptions = {}): Promise<string> {
    const words = [...addWords(options), ...entryWords(fields)];
    const send = (name: string, token: number) =>
      this.#server().call("XADD", this.stream, "IDMP", name, token, ...words);
    const key = options.idempotencyKey ?? "";
    return String(await (key === "" ? withTokens(1, send) : send(nonempty("idempotencyKey", key), 0)));
  }

  /** Adds a message with a JSON payload, which `Message.json` reads. */
  async addJSON(value: T, options?: AddOptions): Promise<string> {
    return this.add(jsonFields(value), options);
  }

  /** Adds messages in few round trips, each once. It is not atomic: see AddManyError. */
  async addMany(messages: Iterable<Fields>, options: Pick<AddOptions, "delay" | "ttl"> = {}): Promise<string[]> {
    checkNames(options, ["delay", "ttl"]);
    const words = addWords(options);
    const entries = [...messages].map(entryWords);
    const ids: string[] = [];
    for (const batch of batches(entries)) {
      const replies = await withTokens(batch.length, (name, first) => {
        const head = ["XADD", this.stream, "IDMP", name] as const;
        return this.#server().pipeline(batch.map((entry, i) => [...head, first + i, ...words, ...entry]));
      });
      ids.push(...replies.map((reply) => (isError(reply) ? "" : String(reply))));
      const error = replies.find(isError);
      if (error) throw new AddManyError(entries.map((_, i) => ids[i] ?? ""), error);
    }
    return ids;
  }

  /** Deletes a message that is delayed, unread or waiting for a retry, and reports whether it did. */
  async cancel(id: string): Promise<boolean> {
    return (await this.#server().call("EVAL", CANCEL_SCRIPT, 1, this.stream, nonempty("id", id))) === 1;
  }

  /** Makes or replaces a schedule, and returns the time of its next message. */
  async schedule(name: string, fields: Fields, options: ScheduleOptions): Promise<Date> {
    const words = [nonempty("name", name), ...scheduleWords(options), ...entryWords(fields)];
    return new Date(Number(await this.#server().call("XSCHEDULE", "SET", this.stream, ...words)));
  }

  /** Deletes a schedule, and reports whether it existed. */
  async unschedule(name: string): Promise<boolean> {
    return (await this.#server().call("XSCHEDULE", "DEL", this.stream, nonempty("name", name))) === 1;
  }

  /** Starts a worker of a consumer group in the background. It ignores signals. */
  start(group: string, handler: Handler<T>, options: WorkOptions = {}): Worker {
    return new Worker(this.#link.server, settingsOf(this.stream, group, options), handler as Handler);
  }

  /** Runs a worker until it ends. SIGINT and SIGTERM stop it. */
  async work(group: string, handler: Handler<T>, options?: WorkOptions): Promise<void> {
    await stopOnSignals(this.start(group, handler, options));
  }

  #server(): Retrier {
    const deadline = performance.now() + RETRY_MS;
    return new Retrier(this.#link, { giveUp: () => performance.now() > deadline });
  }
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

function* batches(entries: (string | Buffer)[][]) {
  let start = 0;
  let size = 0;
  for (let end = 1; end <= entries.length; end++) {
    for (const word of entries[end - 1]) size += word.length;
    if (end - start === MAX_TOKENS || size >= BATCH_BYTES || end === entries.length) {
      yield entries.slice(start, end);
      start = end;
      size = 0;
    }
  }
}
