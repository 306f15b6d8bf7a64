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
// silent, so the message is left to VISIBILITY after MAX_SILENCES.
const MAX_SILENCES = 3;
// A connection that is cut says little about the message, and never costs an attempt. After MAX_CUTS the message lets
// the others pass for CUT_DELAY.
const MAX_CUTS = 30;
const CUT_DELAY = "2s";
// Both happen only to a message that was alone in its reply. So reads begin again with one message. Their limit doubles
// with each reply, and ends beyond MAX_READ_LIMIT.
const MAX_READ_LIMIT = 1024;
const MAX_LOSSES = 10_000; // messages that went to other workers stay in the map until it has this size

/** A waiting retry has no receipt. */
type Row = [id: Buffer, consumer: Buffer, idle: number, deliveries: number, receipt?: Buffer | null];

/** The lost replies of a message since it last arrived. */
interface Loss {
  group: Group;
  silences: number;
  cuts: number;
  left?: string; // the receipt of the delivery that is left to VISIBILITY
  postponed?: boolean;
}

function keyOf(group: Group, id: string): string {
  return `${id} ${group.stream}`;
}

/** Gives back, uncounted, the messages that the server delivered in a reply that was lost. */
export class Orphans {
  #searchAt = Infinity;
  #recheckAt = Infinity;
  #warned = false;
  #readLimit = 0; // 0: none
  #read?: Command; // the running one
  #silent = false; // the last read that failed timed out
  #alone = false; // it asked for one message
  readonly #losses = new Map<string, Loss>();

  constructor(private readonly state: State) {}

  /** A search must come before the next read. */
  get due(): boolean {
    return performance.now() >= this.#searchAt;
  }

  /** Lowers the count of a read, now and after each search before its retries. */
  limit(read: Command): Command {
    this.#read = read;
    if (this.#readLimit) read[MAXCOUNT_AT] = Math.min(Number(read[MAXCOUNT_AT]), this.#readLimit);
    return read;
  }

  arrived(batch: Delivery[]): void {
    if (batch.length) this.#readLimit *= 2;
    if (this.#readLimit > MAX_READ_LIMIT) this.#readLimit = 0;
    if (!this.#losses.size) return;
    for (const { group, id } of batch) this.#losses.delete(keyOf(group, id));
  }

  readFailed(error: Error): void {
    this.#silent = error instanceof SilenceError;
    this.#alone = this.#read?.[MAXCOUNT_AT] === 1;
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
      orphans.push(...running.filter((pair) => !known.has(pair.join(" ")) && this.#mayGiveBack(group, pair)));
      start = rows.length === PAGE ? `(${String(rows[PAGE - 1][0])}` : "";
    }
    if (!orphans.length) return;
    const words = orphans.flat();
    if (this.#mustPostpone(group, orphans[0][0])) words.push("DELAY", CUT_DELAY);
    await server.call("XDELIVERY", ...group.where, "SILENT", "IDS", orphans.length, ...words);
    this.#acquitOthers(group, orphans);
    for (const [id] of orphans) this.#countLoss(group, id);
    if (this.#read) this.limit(this.#read);
    group.log("info", "gave back messages whose reply was lost", { count: orphans.length });
  }

  /** Forgets the mere suspects outside this lost reply, whose later losses would shrink the reads again. */
  #acquitOthers(group: Group, orphans: string[][]): void {
    const again = new Set(orphans.map(([id]) => keyOf(group, id)));
    for (const [key, loss] of this.#losses) {
      if (loss.group === group && !again.has(key) && !loss.left && !loss.postponed) this.#losses.delete(key);
    }
  }

  #lossOf(group: Group, id: string): Loss {
    return this.#losses.get(keyOf(group, id)) ?? { group, silences: 0, cuts: 0 };
  }

  #mayGiveBack(group: Group, [id, receipt]: string[]): boolean {
    const loss = this.#lossOf(group, id);
    if (this.#alone && this.#silent && loss.silences >= MAX_SILENCES && loss.left !== receipt) {
      loss.left = receipt;
      group.log("warn", "message never arrives, and is left to VISIBILITY", { id });
    }
    return loss.left !== receipt;
  }

  #mustPostpone(group: Group, id: string): boolean {
    const loss = this.#lossOf(group, id);
    if (!this.#alone || loss.cuts < MAX_CUTS) return false;
    if (!loss.postponed) group.log("warn", "message never arrives, and is postponed", { id });
    loss.postponed = true;
    return true;
  }

  #countLoss(group: Group, id: string): void {
    const loss = this.#lossOf(group, id);
    if (this.#silent) loss.silences++;
    else loss.cuts++;
    this.#losses.set(keyOf(group, id), loss);
    if (loss.silences >= MAX_SILENCES || loss.cuts >= MAX_CUTS) this.#readLimit = 1;
  }
}
