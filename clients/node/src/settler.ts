import { setImmediate as nextTurn } from "node:timers/promises";
import { byGroup, type Delivery, deliveryCommand, DONE, GIVE_BACK, type Outcome } from "./delivery";
import { code, isError, lacksRoom, type Link, Retrier } from "./link";
import type { State } from "./state";
import type { Command } from "./values";

const RESULT_PAUSE = 250; // milliseconds between the tries of a result that found no room

/** Sends outcomes to the server. A batch has those that arrived during the last round trip. */
export class Settler {
  readonly #server: Retrier;
  readonly #finished: Delivery[] = [];
  #sending = false;

  constructor(
    private readonly state: State,
    link: Link,
  ) {
    this.#server = new Retrier(link, { giveUp: () => state.ended, observe: state.observe });
  }

  finish(delivery: Delivery, outcome: Outcome): void {
    delivery.outcome = outcome;
    this.#finished.push(delivery);
    if (!this.#sending) this.#sendAll().catch(this.state.fail);
  }

  async #sendAll(): Promise<void> {
    this.#sending = true;
    await nextTurn(); // quick handlers of the same read join the batch
    while (this.#finished.length && !this.state.ended) await this.#send(this.#finished.splice(0));
    this.#sending = false;
  }

  async #send(batch: Delivery[]): Promise<void> {
    const isPlain = (delivery: Delivery) => delivery.outcome === DONE && !delivery.attempt.result;
    const parts = [...byGroup(batch.filter(isPlain)), ...batch.filter((d) => !isPlain(d)).map((d) => [d])];
    const replies = await this.#server.pipeline(parts.map((part) => this.#command(part)));
    if (this.state.ended) return;
    for (const [i, reply] of replies.entries()) {
      if (isError(reply)) {
        if (this.#fallBack(parts[i][0], reply)) continue;
        this.state.fail(reply);
      }
      for (const [j, delivery] of parts[i].entries()) {
        if (reply === null || (Array.isArray(reply) && !reply[j])) this.state.lose(delivery);
        this.state.release(delivery);
      }
    }
  }

  #command(part: Delivery[]): Command {
    const { group, id, attempt, receipt } = part[0];
    const { verb, delay, error } = part[0].outcome!;
    if (verb === "ACK" && attempt.result) {
      const { stream, words } = attempt.result;
      return ["XACKADD", ...group.where, this.state.consumer, id, stream, "RECEIPT", receipt, ...words];
    }
    const command = deliveryCommand(verb, part);
    if (delay) command.push("DELAY", `${delay}ms`);
    if (error) command.push("ERROR", error);
    return command;
  }

  /** Plans another try for an outcome that the server refused, and reports whether it did. */
  #fallBack(delivery: Delivery, error: Error): boolean {
    if (delivery.outcome?.delay && code(error) === "ERR") {
      this.finish(delivery, { ...delivery.failure(delivery.outcome.error ?? error.message), delay: 0 });
    } else if (delivery.outcome !== DONE || !delivery.attempt.result) {
      return false;
    } else if (lacksRoom("XACKADD", error)) {
      this.#awaitRoom(delivery, error);
    } else if (["NOPERM", "CROSSSLOT", "WRONGTYPE"].includes(code(error))) {
      this.state.fail(error); // every message would fail
      this.finish(delivery, GIVE_BACK);
    } else {
      this.finish(delivery, delivery.outcomeOf(error));
    }
    return true;
  }

  #awaitRoom(delivery: Delivery, error: Error): void {
    const { resultTimeout } = this.state.settings;
    if (!delivery.refusedAt) {
      delivery.refusedAt = performance.now();
      delivery.log("warn", "result refused", { error });
      this.state.freeSlot(delivery);
    }
    if (delivery.cancelledBy && this.state.stopping) {
      this.finish(delivery, GIVE_BACK);
    } else if (performance.now() < delivery.refusedAt + resultTimeout) {
      setTimeout(() => this.finish(delivery, DONE), RESULT_PAUSE);
    } else {
      delivery.log("warn", "result still refused", { error });
      this.finish(delivery, { verb: "SILENT", delay: resultTimeout });
    }
  }
}
