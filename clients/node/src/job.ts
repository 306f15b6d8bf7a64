// Named jobs. The field `job` has the name, and the field `data` the payload as JSON.
import type { Limits } from "./attempt";
import { KEYS } from "./keyed";
import { checkKeys, type Keys, withKeys } from "./keys";
import { applyLimits, checkHandler, type Handler, Message, payloadOf, Route } from "./message";
import type { AddManyOptions, AddOptions, ScheduleOptions } from "./options";
import { checkAddNames, checkLimits, checkNames } from "./options";
import { Queue } from "./queue";
import { exactJSON, isSchema, type StandardSchema, validate } from "./schema";
import { type Fields, jsonFields, nonempty } from "./values";

/** A queue, whatever the type of its own payloads. */
type AnyQueue = Pick<Queue, "add" | "addMany" | "schedule">;

/** The keys and limits of a job, for its constructor and `Job.with`. */
export interface JobOptions<Input = unknown> extends Keys<Input>, Limits {}

/** A kind of job, for any queue. Producers pass an Input, and its handler gets an Output. */
export class Job<Input = unknown, Output = Input> {
  readonly name: string;
  readonly #schema?: StandardSchema<Input, Output>;
  #keys?: Keys<Input>;
  #limits?: Limits;

  /** Without a schema, the payload must be plain JSON, and nothing checks its shape at run time. */
  constructor(name: string, schema?: StandardSchema<Input, Output>, options?: JobOptions<Input>) {
    this.name = nonempty("the name of a job", name);
    if (schema !== undefined && !isSchema(schema)) {
      throw new TypeError("a job takes a Standard Schema, such as one of zod or valibot");
    }
    this.#schema = schema;
    this.#define(this, options ?? {});
  }

  /** Returns a copy of the job with these keys and limits. Those that the options leave out stay. */
  with(options: JobOptions<Input>): this {
    const copy = Reflect.construct(Job, [this.name, this.#schema], this.constructor) as this; // it may be a subclass
    Object.assign(copy, this);
    copy.#define(this, options);
    return copy;
  }

  #define(base: this, options: JobOptions<Input>): void {
    checkNames(options, ["idempotencyKey", "unique", "debounce", "attempts", "backoff", "timeout"]);
    this.#keys = checkKeys({ ...base.#keys, ...options });
    this.#limits = checkLimits({ ...base.#limits, ...options });
  }

  /** Adds the job once, and returns its id. */
  async add(queue: AnyQueue, payload: Input, options?: AddOptions): Promise<string> {
    checkQueue(queue);
    if (!this.#keys) return queue.add(await this.encode(payload), options);
    return queue.add(...(await this.#encodeWithKeys(this.#keys, payload, options)));
  }

  /** Adds a job for each payload, as `Queue.addMany` does. It adds none if it refuses a payload or a key. */
  async addMany(queue: AnyQueue, payloads: Iterable<Input>, options?: AddManyOptions): Promise<string[]> {
    checkQueue(queue);
    if (typeof payloads !== "object" || !payloads?.[Symbol.iterator]) {
      throw new TypeError("addMany takes a list of payloads");
    }
    const keys = this.#keys;
    if (!keys) return queue.addMany(await Promise.all([...payloads].map((payload) => this.encode(payload))), options);
    if (!(queue instanceof Queue)) throw new TypeError("addMany of a job with a key takes a Queue, and no wrapper");
    const jobs = await Promise.all([...payloads].map((payload) => this.#encodeWithKeys(keys, payload, options)));
    return queue.addEach(jobs.map(([fields, own]) => ({ ...fields, [KEYS]: own })), options ?? {});
  }

  /** Makes or replaces a schedule, and returns the time of its next job. */
  async schedule(queue: AnyQueue, name: string, payload: Input, options: ScheduleOptions): Promise<Date> {
    return checkQueue(queue).schedule(name, await this.encode(payload), options);
  }

  /** Returns the fields of a message. Throws a TypeError if a worker could not read the payload back. */
  async encode(payload: Input): Promise<{ job: string; data: string }> {
    const job = this.name;
    if (!this.#schema) {
      const advice =
        payload === undefined
          ? "a job without arguments takes {}"
          : "convert it to plain JSON, or give the job a schema that restores it";
      const refusal = (part: string) => new TypeError(`the job "${job}" cannot read ${part} back from JSON: ${advice}`);
      return { job, data: exactJSON(payload, refusal) };
    }
    const { data } = jsonFields(payload);
    const refusal = (issues: string) => new TypeError(`the job "${job}" refuses the JSON of this payload: ${issues}`);
    await validate(this.#schema, JSON.parse(data), refusal);
    return { job, data };
  }

  /** Returns the payload in the fields of a message. Throws Permanent if it does not fit. */
  async decode(fields: Readonly<Record<string, string>>): Promise<Output> {
    return await (payloadOf(fields, this.#schema) as Output | Promise<Output>);
  }

  /** Returns a route for `router`. */
  handle(handler: (message: Message, payload: Output) => unknown): Route {
    checkHandler(handler);
    const run: Handler = this.#schema
      ? async (m) => handler(m, await this.decode(m.fields))
      : (m) => handler(m, (typeof m.json === "function" ? m.json() : payloadOf(m.fields)) as Output);
    const limits = this.#limits;
    if (!limits) return new Route(this.name, run);
    return new Route(this.name, (m) => {
      applyLimits(m, this.name, limits);
      return run(m);
    });
  }

  /** Reads the keys before any await, after which the caller may have changed the payload. */
  async #encodeWithKeys(keys: Keys<Input>, payload: Input, options: AddOptions = {}): Promise<[Fields, AddOptions]> {
    checkAddNames(options);
    const encoding = this.encode(payload);
    try {
      const own = withKeys(this.name, keys, payload, options);
      return [await encoding, own];
    } catch (error) {
      await encoding; // the refusal of a payload says more than that of its key
      throw error;
    }
  }
}

/** Reports whether the caller, such as a unit test, has passed an object of its own for a message. */
function isStandIn(m: Message): boolean {
  return !(m instanceof Message);
}

function checkQueue(queue: AnyQueue): AnyQueue {
  if (typeof queue?.addMany !== "function") throw new TypeError("the first argument of this call must be a Queue");
  return queue;
}

/** Returns a handler that serves several jobs. Other messages fail, so a newer worker can take them. */
export function router(...routes: Route[]): Handler {
  if (!routes.length) throw new TypeError("a router needs at least one route");
  const handlers = new Map<string, Handler>();
  for (const route of routes) {
    if (!(route instanceof Route)) throw new TypeError("a router takes routes, such as job.handle(handler)");
    if (handlers.has(route.name)) throw new TypeError(`the job "${route.name}" has two routes`);
    handlers.set(route.name, route.handler);
  }
  return (m) => {
    const overwritten = Object.hasOwn(m, "name") && !isStandIn(m);
    const name = overwritten ? (m.fields?.job ?? m.name) : (m.name ?? m.fields?.job);
    const handler = handlers.get(name);
    if (handler) return handler(m);
    throw new Error(name ? `no handler for the job ${JSON.stringify(name)}` : "the message has no field job");
  };
}
