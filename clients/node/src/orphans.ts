import type { Group } from "./group";
import type { Retrier } from "./link";
import { type State, TICK } from "./state";

const PAGE = 1000;
const RECHECK_MS = 1000; // by then a broken read is no longer blocked at the server

/** A waiting retry has no receipt. */
type Row = [id: Buffer, consumer: Buffer, idle: number, deliveries: number, receipt?: Buffer | null];

/** Gives back, uncounted, the messages that the server delivered in a reply that was lost. */
export class Orphans {
  #searchAt = Infinity;
  #recheckAt = Infinity;
  #warned = false;

  constructor(private readonly state: State) {}

  /** A search must come before the next read. */
  get due(): boolean {
    return performance.now() >= this.#searchAt;
  }

  readFailed(): void {
    this.#searchAt = performance.now();
    this.#recheckAt = this.#searchAt + RECHECK_MS;
  }

  /** Has the reader search now and once more, even if all slots are taken. */
  lateReadEnded(): void {
    this.readFailed();
    this.state.wakeReader();
    setTimeout(() => this.state.wakeReader(), RECHECK_MS + TICK).unref(); // a timer may be early
  }

  /** No read may be in flight, because its messages would look like orphans. */
  async search(server: Retrier): Promise<void> {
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
      orphans.push(...running.filter((pair) => !known.has(pair.join(" "))));
      start = rows.length === PAGE ? `(${String(rows[PAGE - 1][0])}` : "";
    }
    if (!orphans.length) return;
    await server.call("XDELIVERY", ...group.where, "SILENT", "IDS", orphans.length, ...orphans.flat());
    group.log("info", "gave back messages whose reply was lost", { count: orphans.length });
  }
}
