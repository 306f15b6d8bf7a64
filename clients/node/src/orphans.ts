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
// silent, so the message is left to VISIBILITY after MAX_SILENCES. A connection that is cut says little about the
// message, and does not count.
const MAX_SILENCES = 3;
// Only a message that was alone in its reply is left. To find it, reads begin again with one message. Their limit
// doubles with each reply, and ends beyond MAX_READ_LIMIT.
const MAX_READ_LIMIT = 1024;
const MAX_LOSSES = 10_000; // messages that went to other workers stay in the map until it has this size

/** A waiting retry has no receipt. */
type Row = [id: Buffer, consumer: Buffer, idle: number, deliveries: number, receipt?: Buffer | null];

/** The silences of a message since it last arrived. */
interface Loss {
  group: Group;
  silences: number;
  left?: string; // the receipt of the delivery that is left to VISIBILITY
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
  #count = 0; // for which that has room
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
    this.#count = Number(read[MAXCOUNT_AT]);
    this.#applyLimit();
    return read;
  }

  #applyLimit(): void {
    if (this.#read) this.#read[MAXCOUNT_AT] = Math.min(this.#count, this.#readLimit || Infinity);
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
    this.#readLimit = 0; // unless the search finds suspects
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
    this.#applyLimit();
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
    await server.call("XDELIVERY", ...group.where, "SILENT", "IDS", orphans.length, ...orphans.flat());
    if (this.#silent) this.#countSilence(group, orphans);
    group.log("info", "gave back messages whose reply was lost", { count: orphans.length });
  }

  #mayGiveBack(group: Group, [id, receipt]: string[]): boolean {
    const loss = this.#losses.get(keyOf(group, id));
    if (!loss) return true;
    if (this.#alone && this.#silent && loss.silences >= MAX_SILENCES && loss.left !== receipt) {
      loss.left = receipt;
      group.log("warn", "message never arrives, and is left to VISIBILITY", { id });
    }
    return loss.left !== receipt;
  }

  /** Also forgets the suspects outside this reply, whose later silences would shrink the reads again. */
  #countSilence(group: Group, orphans: string[][]): void {
    const again = new Set(orphans.map(([id]) => keyOf(group, id)));
    for (const key of again) {
      const loss = this.#losses.get(key) ?? { group, silences: 0 };
      loss.silences++;
      this.#losses.set(key, loss);
      if (loss.silences >= MAX_SILENCES) this.#readLimit = 1;
    }
    for (const [key, loss] of this.#losses) {
      if (loss.group === group && !again.has(key) && !loss.left) this.#losses.delete(key);
    }
  }
}
