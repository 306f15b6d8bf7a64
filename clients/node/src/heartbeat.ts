import { setTimeout as sleep } from "node:timers/promises";
import { byGroup, deliveryCommand } from "./delivery";
import { isError, type Link, SILENCE } from "./link";
import { type State, TICK } from "./state";

/** Keeps deliveries alive, and refreshes the options of their groups. */
export class Heartbeats {
  #sentAt = -Infinity;
  #failures = 0;
  #running?: Promise<void>;

  constructor(
    private readonly state: State,
    private readonly link: Link,
  ) {}

  async run(): Promise<void> {
    while (!this.state.ended) {
      await this.catchUp();
      await sleep(Math.min(Math.max(this.#quarter(), 5), TICK));
    }
  }

  /** Waits for a running heartbeat, and for another one if that is due. */
  async catchUp(): Promise<void> {
    await this.#running;
    const interval = Math.min(this.#quarter(), this.#failures ? 250 : 1000);
    if (!this.state.ended && performance.now() >= this.#sentAt + interval) this.#running = this.#beat();
    await this.#running;
  }

  #quarter(): number {
    return Math.min(...this.state.groups.map((group) => group.lease)) / 4;
  }

  async #beat(): Promise<void> {
    const { state } = this;
    const parts = byGroup([...state.unsettled].filter((d) => d.outcome || !d.lost));
    const commands = parts.map((part) => deliveryCommand("EXTEND", part));
    for (const group of state.groups) commands.push(["XGROUP", "CFGGET", ...group.where]);
    // The deadline leaves time for another try. It grows, so that a slow network still works.
    const timeout = Math.min(Math.max(this.#quarter(), 500) * 2 ** this.#failures, SILENCE);
    this.#sentAt = performance.now();
    const replies = await this.link.send(commands, timeout);

    for (const [i, reply] of replies.slice(parts.length).entries()) {
      if (!isError(reply)) state.groups[i].update(reply);
      else if (/^ERR .*key/.test(reply.message)) state.fail(new Error("the group or its stream was deleted"));
    }
    for (const [i, part] of parts.entries()) {
      const extended = replies[i];
      if (!Array.isArray(extended)) continue;
      for (const [j, delivery] of part.entries()) {
        if (extended[j]) delivery.confirmedAt = this.#sentAt;
        else if (!delivery.outcome) state.lose(delivery); // an outcome may overtake the heartbeat
      }
    }
    const error = replies.find(isError);
    if (error && !this.link.retryable(error)) return state.fail(error);
    if (!error) state.answeredAt = performance.now();
    state.observe(error, this.#failures);
    this.#failures = error ? this.#failures + 1 : 0;
  }
}
