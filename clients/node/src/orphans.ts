import { SilenceError } from "./connection";
import type { Group } from "./group";
import type { Retrier } from "./link";
import type { State } from "./state";
import { type Orphan, Suspects } from "./suspects";

const PAGE = 1000;
const MIN_PAGE = 8;
const RECHECK_MS = 1000; // by then a broken read is no longer blocked at the server

/** A waiting retry has no receipt. */
type Row = [id: Buffer, consumer: Buffer, idle: number, deliveries: number, receipt?: Buffer | null];

/** Gives back, uncounted, the messages that the server delivered in a reply that was lost. */
export class Orphans {
  #searchAt = Infinity;
  #recheckAt = Infinity;
  #warned = false;
  #silent = false; // the last read that failed timed out
  #silences = 0; // of all reads
  readonly #suspects = new Suspects();

  constructor(private readonly state: State) {}

  /** A search must come before the next read. */
  get due(): boolean {
    return performance.now() >= this.#searchAt;
  }

  readFailed(error: Error): void {
    this.#silent = error instanceof SilenceError;
    if (this.#silent) this.#silences++;
    this.#searchAt = performance.now();
    this.#recheckAt = this.#searchAt + RECHECK_MS;
  }

  /** No read may be in flight, because its messages would look like orphans. */
  async search(server: Retrier): Promise<void> {
    // The messages of later streams would wait for a test. So only the last may test, and streams take turns there.
    const { groups } = this.state;
    for (const i of groups.keys()) {
      const group = groups[(i + this.#silences) % groups.length];
      try {
        await this.#searchGroup(server, group, i === groups.length - 1);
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

  async #searchGroup(server: Retrier, group: Group, mayTest: boolean): Promise<void> {
    const { consumer, unsettled } = this.state;
    const known = new Set([...unsettled].filter((d) => d.group === group).map((d) => `${d.id} ${d.receipt}`));
    let orphans: Orphan[] = [];
    const head = ["XPENDING", ...group.where, "IDLE", 1] as const; // leaves out the retries that are not due
    // Messages that are left to VISIBILITY must not make the reply longer, because the network may drop it too.
    const page = this.#suspects.anyLeft ? Math.min(Math.max(this.state.settings.concurrency, MIN_PAGE), PAGE) : PAGE;
    let start = "-";
    while (start) {
      const rows = (await server.call(...head, start, "+", page, consumer, "WITHRECEIPTS")) as Row[];
      const running = rows.flatMap(([id, , , , receipt]): Orphan[] => (receipt ? [[String(id), String(receipt)]] : []));
      orphans.push(...running.filter((pair) => !known.has(pair.join(" ")) && !this.#suspects.isLeft(group, pair)));
      start = rows.length === page ? `(${String(rows[page - 1][0])}` : "";
    }
    if (this.#silent && !this.state.stopping) {
      orphans = await this.#suspects.sift(server.link, group, orphans, mayTest);
    }
    if (!orphans.length) return;
    await server.call("XDELIVERY", ...group.where, "SILENT", "IDS", orphans.length, ...orphans.flat());
    group.log("info", "gave back messages whose reply was lost", { count: orphans.length });
  }
}
