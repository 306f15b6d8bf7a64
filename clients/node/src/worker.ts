// A worker has three connections: for reads, heartbeats and outcomes. This file watches the
// deadlines and leads the stop, so neither depends on the network.
import { setTimeout as sleep } from "node:timers/promises";
import { type Delivery, GIVE_BACK } from "./delivery";
import { Heartbeats } from "./heartbeat";
import type { Link } from "./link";
import type { Handler } from "./message";
import type { Settings } from "./options";
import { Reader } from "./reader";
import { Settler } from "./settler";
import { State, TICK } from "./state";

const GRACE = 4000; // milliseconds for a cancelled handler to return, and again for the last replies
const LONG_RUN = 900_000; // milliseconds after which a job without a timeout is logged

/** The handle of a running worker, from `Queue.start`. */
export class Worker {
  /** Resolves after a clean stop. Rejects if waiting cannot help, as with a wrong password. */
  readonly done: Promise<void>;
  readonly #state: State;
  readonly #links: Record<"read" | "heartbeat" | "settle", Link>;
  readonly #settler: Settler;
  readonly #reader: Reader;
  #stopTimedOut = false;

  /** @internal */
  constructor(link: Link, settings: Settings, handler: Handler) {
    this.#state = new State(settings);
    this.#links = { read: link.fork(), heartbeat: link.fork(), settle: link.fork() };
    this.#settler = new Settler(this.#state, this.#links.settle);
    const heartbeats = new Heartbeats(this.#state, this.#links.heartbeat);
    this.#reader = new Reader(this.#state, this.#links.read, handler, this.#settler, heartbeats);
    settings.probe?.watch(this.#state);
    this.done = this.#run();
  }

  /** Begins a clean stop, and returns `done`. */
  stop(): Promise<void> {
    this.#state.stop();
    return this.done;
  }

  async #run(): Promise<void> {
    const state = this.#state;
    try {
      void this.#reader.run();
      await this.#watch(() => state.stopping, Infinity);
      await this.#drain();
      if (state.settings.untilEmpty && !this.#reader.emptied) throw new Error("stopped before the group was empty");
      if (state.joined && !state.error) await this.#leave();
    } catch (error) {
      state.fail(error as Error);
    }
    state.ended = true;
    for (const link of Object.values(this.#links)) link.close();
    if (state.error) throw state.error;
  }

  /** Enforces deadlines for some time, and reports whether `done` ended that early. */
  async #watch(done: () => boolean, ms: number): Promise<boolean> {
    const end = performance.now() + ms;
    while (!done()) {
      const now = performance.now();
      if (now >= end) return false;
      for (const delivery of this.#state.unsettled) {
        if (!delivery.outcome) this.#checkDeadlines(delivery, now);
      }
      await sleep(TICK);
    }
    return true;
  }

  #checkDeadlines(delivery: Delivery, now: number): void {
    const { timeout, cancelWhenCutOff } = this.#state.settings;
    const limit = delivery.attempt.limits?.timeout ?? timeout;
    if (now >= delivery.startedAt + LONG_RUN && limit === Infinity && !delivery.longRunLogged) {
      delivery.longRunLogged = true;
      delivery.log("warn", "job has run for 15 minutes, and has no time limit");
    }
    if (delivery.timedOutAt) {
      if (now >= delivery.timedOutAt + GRACE) this.#watchStuck(delivery, now - delivery.timedOutAt - GRACE);
    } else if (now >= delivery.startedAt + limit) {
      delivery.timedOutAt = now;
      delivery.cancel("timeout");
    } else if (cancelWhenCutOff && now >= Math.max(delivery.confirmedAt, delivery.startedAt) + delivery.group.lease) {
      this.#state.lose(delivery);
    }
  }

  /** Frees the slot. The handler keeps its message for one VISIBILITY, so that no retry runs beside it. */
  #watchStuck(delivery: Delivery, ms: number): void {
    const { stuck, settings, fail } = this.#state;
    if (!delivery.vacated) {
      delivery.log("error", "handler is stuck");
      this.#state.vacate(delivery);
    }
    const tooMany = stuck.size > settings.maxStuck;
    if (tooMany) fail(new Error(`too many stuck handlers: ${stuck.size} ignore their timeout`));
    const left = Math.ceil(delivery.group.visibility - ms);
    if (left <= 0 || delivery.lost || this.#stopTimedOut || tooMany) {
      // The retry waits for the rest, because the handler may outlive a worker that stops.
      this.#settler.finish(delivery, delivery.failure("the handler ignores its timeout", left));
    }
  }

  /** Finishes or gives back the unsettled deliveries. */
  async #drain(): Promise<void> {
    const { unsettled, settings, fail } = this.#state;
    const idle = () => !this.#reader.active && !unsettled.size;
    if (await this.#watch(idle, settings.stopTimeout)) return;
    this.#stopTimedOut = true;
    for (const delivery of unsettled) delivery.cancel("stop");
    if (await this.#watch(idle, GRACE)) return;
    for (const delivery of unsettled) {
      if (delivery.outcome) continue;
      this.#settler.finish(delivery, GIVE_BACK);
      fail(new Error(`the handler of message ${delivery.id} was cancelled, and still runs`));
    }
    if (await this.#watch(() => !unsettled.size, GRACE)) return;
    throw new Error("the server did not confirm the last messages, and may deliver them again");
  }

  /** Lets the next consumer of SINGLE take over at once. A failure loses nothing. */
  async #leave(): Promise<void> {
    const { groups, consumer } = this.#state;
    await this.#links.settle.send(groups.map((group) => ["XGROUP", "DELCONSUMER", ...group.where, consumer]), 1000);
  }
}

const signalled = new Set<Worker>(); // they share one listener, because Node warns of more than ten

function stopAll(): void {
  for (const worker of signalled) void worker.stop();
}

/** Waits for the end of a worker, and stops it on SIGINT or SIGTERM. */
export async function stopOnSignals(worker: Worker): Promise<void> {
  if (!signalled.size) process.on("SIGINT", stopAll).on("SIGTERM", stopAll);
  signalled.add(worker);
  try {
    await worker.done;
  } finally {
    signalled.delete(worker);
    if (!signalled.size) process.off("SIGINT", stopAll).off("SIGTERM", stopAll);
  }
}
