import { SilenceError } from "./connection";
import type { Delivery } from "./delivery";
import type { Group } from "./group";
import type { Retrier } from "./link";
import type { State } from "./state";
import type { Command } from "./values";

const PAGE = 1000;
const MAXCOUNT_AT = 5; // the index of the count in a read
const RECHECK_MS = 1000; // by then a broken read is no longer blocked at the server
// A message that the network cannot carry would be read first for ever, and block all others. So it is given back until
// its losses weigh MAX_WEIGHT. Such a network falls silent, whereas a connection that is cut says little about it.
const CUT_WEIGHT = 1;
const SILENCE_WEIGHT = 10;
const MAX_WEIGHT = 3 * SILENCE_WEIGHT;
const MAX_LOSSES = 10_000; // messages that went to other workers stay in the map until it has this size

/** A waiting retry has no receipt. */
type Row = [id: Buffer, consumer: Buffer, idle: number, deliveries: number, receipt?: Buffer | null];

function keyOf(group: Group, id: string): string {
  return `${id} ${group.stream}`;
}

/** Gives back, uncounted, the messages that the server delivered in a reply that was lost. */
export class Orphans {
  #searchAt = Infinity;
  #recheckAt = Infinity;
  #warned = false;
  #singles = 0; // reads that take one message, so that a large one does not take the others with it
  #read?: Command; // the running one
  #weight = CUT_WEIGHT; // of the last read that failed
  readonly #losses = new Map<string, number>(); // their weight for each message since it last arrived

  constructor(private readonly state: State) {}

  /** A search must come before the next read. */
  get due(): boolean {
    return performance.now() >= this.#searchAt;
  }

  /** Lowers the count of a read, now and after each search before its retries. */
  limit(read: Command): Command {
    this.#read = read;
    if (this.#singles) read[MAXCOUNT_AT] = 1;
    return read;
  }

  arrived(batch: Delivery[]): void {
    if (this.#singles) this.#singles--;
    if (!this.#losses.size) return;
    for (const { group, id } of batch) this.#losses.delete(keyOf(group, id));
  }

  readFailed(error: Error): void {
    this.#weight = error instanceof SilenceError ? SILENCE_WEIGHT : CUT_WEIGHT;
    this.#searchAt = performance.now();
    this.#recheckAt = this.#searchAt + RECHECK_MS;
  }

  /** No read may be in flight, because its messages would look like orphans. */
  async search(server: Retrier): Promise<void> {
    if (this.#losses.size > MAX_LOSSES) this.#losses.clear();
    for (const group of this.state.groups) {
      try {
        await this.#searchGroup(server, group);
      } catch (error) {
        if (server.retryable(error)) return; // the worker stops
        if (this.#warned) continue;
        this.#warned = true;
        group.log("warn", "cannot look for messages whose reply was lost", { error: error as Error });
      }
    }
    this.#searchAt = this.#recheckAt;
    this.#recheckAt = Infinity;
  }

  async #searchGroup(server: Retrier, group: Group): Promise<void> {
    const { consumer, unsettled } = this.state;
    const known = new Set([...unsettled].filter((d) => d.group === group).map((d) => `${d.id} ${d.receipt}`));
    const orphans: string[][] = [];
    const head = ["XPENDING", ...group.where, "IDLE", 1] as const; // leaves out the retries that are not due
    let start = "-";
    while (start) {
      const rows = (await server.call(...head, start, "+", PAGE, consumer, "WITHRECEIPTS")) as Row[];
      const running = rows.flatMap(([id, , , , receipt]) => (receipt ? [[String(id), String(receipt)]] : []));
      orphans.push(...running.filter((pair) => !known.has(pair.join(" ")) && this.#mayGiveBack(group, pair[0])));
      start = rows.length === PAGE ? `(${String(rows[PAGE - 1][0])}` : "";
    }
    if (!orphans.length) return;
    await server.call("XDELIVERY", ...group.where, "SILENT", "IDS", orphans.length, ...orphans.flat());
    this.#singles += orphans.filter(([id]) => this.#losses.has(keyOf(group, id))).length;
    if (this.#read) this.limit(this.#read);
    for (const [id] of orphans) this.#countLoss(keyOf(group, id));
    group.log("info", "gave back messages whose reply was lost", { count: orphans.length });
  }

  #mayGiveBack(group: Group, id: string): boolean {
    const losses = this.#losses.get(keyOf(group, id)) ?? 0;
    if (losses === MAX_WEIGHT) {
      this.#losses.set(keyOf(group, id), losses + 1); // warns only once
      group.log("warn", "message never arrives, and is left to VISIBILITY", { id });
    }
    return losses < MAX_WEIGHT;
  }

  #countLoss(key: string): void {
    this.#losses.set(key, Math.min((this.#losses.get(key) ?? 0) + this.#weight, MAX_WEIGHT));
  }
}
