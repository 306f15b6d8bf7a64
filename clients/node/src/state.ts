import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import type { Delivery } from "./delivery";
import { Group } from "./group";
import { code } from "./link";
import type { Settings } from "./options";

/** Milliseconds between looks at the deadlines. */
export const TICK = 50;

const ADVICE: Record<string, string> = {
  NOGROUP: "the group or its stream was deleted",
  MOVED: "the server is a node of a cluster, so use a cluster client",
  CROSSSLOT: "the streams of a worker and of its results need the same hash tag, such as {mail}",
};

/** The state that the loops of a worker share. */
export class State {
  readonly groups: Group[];
  readonly consumer = `${hostname()}-${process.pid}-${randomBytes(3).toString("hex")}`;
  readonly unsettled = new Set<Delivery>();
  /** The handlers of these deliveries still run, with or without their messages. */
  readonly stuck = new Set<Delivery>();
  /** The number of handlers that run. */
  running = 0;
  /** When the server last answered a heartbeat or the join. */
  answeredAt = -Infinity;
  /** An outage is under way. */
  offline = false;
  joined = false;
  stopping = false;
  ended = false;
  error?: Error;
  readonly #inSlots = new Set<Delivery>(); // unsettled, but for stuck handlers and results that wait for room
  #wakeReader?: (value: void) => void;
  #failedAt = 0;

  constructor(readonly settings: Settings) {
    this.groups = settings.streams.map((stream) => new Group(stream, settings));
  }

  stop(): void {
    this.stopping = true;
    this.wakeReader();
  }

  /** Stops the worker. The first error counts. */
  readonly fail = (cause: Error): void => {
    this.stop();
    if (this.error) return;
    const tooOld = /^ERR (unknown|syntax)/i.test(cause.message);
    const advice = tooOld ? "workers need streamd, newer than 0.4.0 on all nodes" : ADVICE[code(cause)];
    const text = advice ? `${advice}: ${cause.message}` : cause.message;
    this.error = new Error(`stream ${this.settings.streams[0]}, group ${this.settings.group}: ${text}`, { cause });
    this.groups[0].log("error", "worker stops", { error: text });
  };

  /** Logs the beginning and the end of an outage. */
  readonly observe = (error: Error | undefined, failures: number): void => {
    if (error) this.#failedAt = performance.now();
    if (!failures || this.ended || this.offline === Boolean(error)) return;
    this.offline = Boolean(error);
    if (error) this.groups[0].log("warn", "waiting for the server", { error });
    else this.groups[0].log("info", "the server answers again");
  };

  /** Returns the groups to read and a number of messages, which is 0 after a wait. */
  async awaitRoom(): Promise<[Group[], number]> {
    const slots = this.settings.concurrency;
    const groups = this.groups.filter((group) => group.unsettled < slots);
    const count = slots - Math.max(this.#inSlots.size, ...groups.map((group) => group.unsettled));
    if (groups.length && count > 0) return [groups, count];
    await new Promise((resolve) => (this.#wakeReader = resolve));
    return [[], 0];
  }

  wakeReader(): void {
    this.#wakeReader?.();
    this.#wakeReader = undefined;
  }

  admit(delivery: Delivery): void {
    this.unsettled.add(delivery);
    this.#inSlots.add(delivery);
    delivery.group.unsettled++;
  }

  /** Frees the slot of a delivery, which keeps its heartbeats. */
  freeSlot(delivery: Delivery): void {
    this.#inSlots.delete(delivery);
    this.wakeReader();
  }

  /** Frees the slot of a stuck handler, also for messages of its own stream. */
  vacate(delivery: Delivery): void {
    delivery.vacated = true;
    delivery.group.unsettled--;
    this.stuck.add(delivery);
    this.freeSlot(delivery);
  }

  release(delivery: Delivery): void {
    this.unsettled.delete(delivery);
    if (!delivery.vacated) delivery.group.unsettled--;
    this.freeSlot(delivery);
  }

  /** Logs once that another worker may have the message, and cancels its handler. */
  lose(delivery: Delivery): void {
    if (delivery.lost) return;
    delivery.lost = true;
    delivery.log("warn", "delivery lost", { cause: this.#causeOfLoss(delivery) });
    delivery.cancel("loss");
  }

  #causeOfLoss({ confirmedAt, group }: Delivery): string {
    if (this.#failedAt > confirmedAt) return "the server was unreachable";
    if (performance.now() - confirmedAt < group.lease) return "another client took or ended it";
    return "the process was paused or blocked, perhaps by a synchronous call on the event loop";
  }
}
