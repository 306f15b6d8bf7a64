import { AsyncResource } from "node:async_hooks";
import { setImmediate as nextTurn } from "node:timers/promises";
import { types } from "node:util";
import { Delivery, DONE, type Entry, GIVE_BACK } from "./delivery";
import type { Group } from "./group";
import type { Heartbeats } from "./heartbeat";
import { type Link, Retrier } from "./link";
import { checkHandler, GENERATOR, type Handler } from "./message";
import { aroundHandler } from "./middleware";
import { Orphans } from "./orphans";
import type { Settler } from "./settler";
import { type State, TICK } from "./state";

const READ_BYTES = 256 << 10; // a message gets no heartbeat before the whole reply has arrived

function copyContext(): AsyncResource {
  return new AsyncResource("streamd");
}

/** Joins the groups, fills free slots with messages, and runs their handlers. */
export class Reader {
  active = true;
  emptied = false;
  readonly #orphans: Orphans;
  readonly #origin = copyContext(); // the context in which the worker was started
  readonly #server: Retrier;
  readonly #reads: Retrier;
  readonly #handler: Handler;

  constructor(
    private readonly state: State,
    link: Link,
    handler: Handler,
    private readonly settler: Settler,
    private readonly heartbeats: Heartbeats,
  ) {
    checkHandler(handler);
    this.#handler = aroundHandler(state.settings.middleware, handler);
    this.#orphans = new Orphans(state);
    link.lateRead.onEnd = () => this.#orphans.lateReadEnded();
    const rules = { giveUp: () => state.stopping, observe: state.observe, waitsForMemory: true };
    this.#server = new Retrier(link, rules);
    this.#reads = new Retrier(link, {
      ...rules,
      observe: (error, failures) => {
        if (error) this.#orphans.readFailed();
        state.observe(error, failures);
      },
      beforeRetry: () => this.#orphans.search(this.#server),
    });
  }

  async run(): Promise<void> {
    const { state } = this;
    try {
      for (const group of state.groups) await group.join(this.#server);
      state.joined = true;
      state.answeredAt = performance.now();
      state.groups[0].log("info", "worker started", { server: this.#server.link.last!.address });
      this.heartbeats.run().catch(state.fail);
      while (!state.stopping) await this.#fill();
    } catch (error) {
      if (!state.stopping || !this.#server.retryable(error)) state.fail(error as Error);
    } finally {
      this.active = false;
    }
  }

  async #fill(): Promise<void> {
    const { state } = this;
    if (this.#orphans.due) return this.#orphans.search(this.#server);
    const [groups, count] = await state.awaitRoom();
    if (!count) return;
    for (const group of state.groups) await group.maintain(this.#server);
    const batch = await this.#read(groups, count);
    for (const delivery of batch) state.admit(delivery);
    await this.#start(batch);
    if (batch.length || !state.settings.untilEmpty) return;
    this.emptied = (await Promise.all(state.groups.map((group) => group.isEmpty(this.#server)))).every(Boolean);
    if (this.emptied) state.stop();
  }

  async #read(groups: Group[], count: number): Promise<Delivery[]> {
    const { settings, consumer } = this.state;
    const streams = groups.map((group) => group.stream);
    // A stop waits for the blocked read, because a closed connection could lose deliveries.
    const block = settings.untilEmpty || streams.length < settings.streams.length ? 50 : 500;
    const askedAt = performance.now();
    const reply = await this.#reads.call(
      "XREADGROUP", "GROUP", settings.group, consumer, "MAXCOUNT", count, "MAXSIZE", READ_BYTES, "BLOCK", block,
      "WITHRECEIPTS", "STREAMS", ...streams, ...streams.map(() => ">"),
    );
    const batch: Delivery[] = [];
    for (const [stream, entries] of (reply ?? []) as [Buffer, Entry[]][]) {
      const group = groups[streams.indexOf(stream.toString())];
      for (const entry of entries) batch.push(new Delivery(group, entry, askedAt));
    }
    return batch;
  }

  /** Sends heartbeats between synchronous handlers, whose times would else add up beyond VISIBILITY. */
  async #start(batch: Delivery[]): Promise<void> {
    let pauseAt = performance.now() + TICK;
    for (const delivery of batch) {
      if (performance.now() > pauseAt) {
        await nextTurn();
        await this.heartbeats.catchUp();
        pauseAt = performance.now() + TICK;
      }
      if (delivery.outcome) continue;
      if (this.state.stopping || delivery.lost) this.settler.finish(delivery, GIVE_BACK);
      else this.#handle(delivery).catch(this.state.fail);
    }
  }

  /** Calls the handler in a copy of the worker's context, so that `enterWith` reaches no other job. */
  #call({ message, attempt }: Delivery): unknown {
    const handler = this.#handler;
    return this.#origin.runInAsyncScope(copyContext).runInAsyncScope(() => {
      try {
        return handler(message);
      } finally {
        attempt.context ??= copyContext();
      }
    });
  }

  async #handle(delivery: Delivery): Promise<void> {
    let outcome = DONE;
    delivery.startedAt = performance.now();
    this.state.running++;
    try {
      const value = await this.#call(delivery);
      if (types.isGeneratorObject(value)) {
        this.state.fail(new TypeError(GENERATOR));
        outcome = GIVE_BACK;
      }
    } catch (error) {
      outcome = delivery.outcome ?? delivery.outcomeOf(error);
    } finally {
      this.state.running--;
    }
    this.state.stuck.delete(delivery);
    if (!delivery.outcome) this.settler.finish(delivery, outcome);
  }
}
