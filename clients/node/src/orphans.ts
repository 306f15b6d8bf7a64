import { SilenceError } from "./connection";
import type { Delivery } from "./delivery";
import type { Group } from "./group";
import type { Retrier } from "./link";
import type { State } from "./state";
import type { Command } from "./values";

const PAGE = 1000;
const MAXCOUNT_AT = 5; // the index of the count in a read
const RECHECK_MS = 1000; // by then a broken read is no longer blocked at the server
// A message that the network cannot carry would be read first for ever, and block all others. Such a network falls
// silent, so the message is given back only after MAX_SILENCES silences.
const MAX_SILENCES = 3;
// A connection that is cut says little about the message, and never costs an attempt. After MAX_CUTS the message lets
// the others pass, for CUT_DELAY_MS longer each time.
const MAX_CUTS = 30;
const CUT_DELAY_MS = 5000;
const MAX_LOSSES = 10_000; // messages that went to other workers stay in the map until it has this size

/** A waiting retry has no receipt. */
type Row = [id: Buffer, consumer: Buffer, idle: number, deliveries: number, receipt?: Buffer | null];

/** The lost replies of a message since it last arrived. */
interface Loss {
  silences: number;
  cuts: number;
}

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
  #silent = false; // the last read that failed timed out
  readonly #losses = new Map<string, Loss>();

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
    this.#silent = error instanceof SilenceError;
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
    const byDelay = new Map<number, string[][]>();
    for (const pair of orphans) {
      const delay = this.#delayOf(group, pair[0]);
      if (!byDelay.has(delay)) byDelay.set(delay, []);
      byDelay.get(delay)?.push(pair);
    }
    for (const [delay, batch] of byDelay) await this.#giveBack(server, group, batch, delay);
  }

  async #giveBack(server: Retrier, group: Group, orphans: string[][], delay: number): Promise<void> {
    const words = orphans.flat();
    if (delay) words.push("DELAY", `${delay}ms`);
    await server.call("XDELIVERY", ...group.where, "SILENT", "IDS", orphans.length, ...words);
    for (const [id] of orphans) this.#countLoss(group, id);
    if (this.#read) this.limit(this.#read);
    group.log("info", "gave back messages whose reply was lost", { count: orphans.length });
  }

  #lossOf(group: Group, id: string): Loss {
    return this.#losses.get(keyOf(group, id)) ?? { silences: 0, cuts: 0 };
  }

  #mayGiveBack(group: Group, id: string): boolean {
    const loss = this.#lossOf(group, id);
    if (this.#silent && loss.silences === MAX_SILENCES) {
      loss.silences++; // warns only once
      group.log("warn", "message never arrives, and is left to VISIBILITY", { id });
    }
    return loss.silences <= MAX_SILENCES;
  }

  #delayOf(group: Group, id: string): number {
    const beyond = this.#lossOf(group, id).cuts + 1 - MAX_CUTS;
    return Math.max(beyond, 0) * CUT_DELAY_MS;
  }

  #countLoss(group: Group, id: string): void {
    if (this.#losses.has(keyOf(group, id))) this.#singles++;
    const loss = this.#lossOf(group, id);
    this.#losses.set(keyOf(group, id), loss);
    if (this.#silent) {
      loss.silences++;
      return;
    }
    loss.cuts++;
    if (loss.cuts === MAX_CUTS + 1) group.log("warn", "message never arrives, and is postponed", { id });
  }
}
