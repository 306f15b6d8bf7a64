import type { RedisOptions } from "ioredis";
import { Connection } from "./connection";

const HURRY_MS = 200;

export type Address = Pick<RedisOptions, "host" | "port">;
export type Shard = { first: number; last: number; nodes: Address[] };
type SlotsRow = [first: number, last: number, ...replicas: [host: Buffer | null, port: number][]];

/** One question for the shards of a cluster, which concurrent calls share. */
export class Discovery {
  /** All calls have run out of time before the answer, so none will come. */
  abandoned = false;
  readonly shards: Promise<Shard[]>;
  readonly #asking = new Set<Connection>();
  #resolve!: (shards: Shard[]) => void;
  #reject!: (error: unknown) => void;
  #ended = false;
  #asked = 0;
  #waiters = 0;
  #hurry?: NodeJS.Timeout;

  /** `nextNode` gives each of the `nodes` in turn. */
  constructor(
    private readonly nextNode: () => RedisOptions,
    private readonly nodes: number,
    private readonly timeout: number,
  ) {
    this.shards = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#ask();
  }

  /** A call with a deadline cannot wait for a silent node, so it has further nodes asked as well. */
  wait(signal?: AbortSignal): Promise<Shard[]> {
    this.#waiters++;
    if (this.#ended || !signal) return this.shards;
    this.#hurry ??= setInterval(() => this.#asked < this.nodes && this.#ask(), HURRY_MS);
    return new Promise((resolve, reject) => {
      const leave = () => {
        reject(signal.reason as Error);
        this.#waiters--;
        if (this.#waiters) return;
        this.abandoned = true;
        this.#end();
      };
      signal.addEventListener("abort", leave);
      void this.shards.then(resolve, reject).then(() => signal.removeEventListener("abort", leave));
    });
  }

  #ask(): void {
    const node = this.nextNode();
    const connection = new Connection(node);
    this.#asked++;
    this.#asking.add(connection);
    const take = ([reply]: unknown[]) => {
      connection.close();
      this.#asking.delete(connection);
      if (this.#ended || (!Array.isArray(reply) && this.#asking.size)) return;
      this.#end();
      if (!Array.isArray(reply)) throw reply;
      this.#resolve(shardsOf(reply as SlotsRow[], node));
    };
    connection.send([["CLUSTER", "SLOTS"]], this.timeout).then(take).catch(this.#reject);
  }

  #end(): void {
    this.#ended = true;
    clearInterval(this.#hurry);
    for (const connection of this.#asking) connection.close();
  }
}

function shardsOf(rows: SlotsRow[], asked: Address): Shard[] {
  return rows.map(([first, last, ...replicas]) => ({
    first,
    last,
    nodes: replicas.map(([host, port]) => ({ host: host?.toString() || asked.host, port })),
  }));
}
