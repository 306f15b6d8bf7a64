// Finds the leader of a stream, with the addresses, login and TLS of the caller's client.
//
// The library opens its own connections. That of the client may have no timeout, may stay with a
// former leader, and cannot route the commands that Redis lacks.
import { type Cluster, Command, Redis, type RedisOptions } from "ioredis";
import { Connection } from "./connection";

export type Client = Redis | Cluster;

export interface Server {
  readonly failsOver: boolean;
  /** Returns the options for a connection to the leader. Host and port tell leaders apart. */
  leader(stream: string, timeout: number): RedisOptions | Promise<RedisOptions>;
  forgetLeaders(): void;
}

export function serverOf(client: Client): Server {
  if (typeof client?.callBuffer !== "function") {
    throw new TypeError("a queue takes a client of ioredis, such as new Redis()");
  }
  if (client.options.keyPrefix) {
    throw new TypeError("a queue takes a client without keyPrefix: put the prefix into the stream's name");
  }
  return client.isCluster ? new ClusterServer(client as Cluster) : new SingleServer((client as Redis).options);
}

const PASSWORD_IN_ADDRESS = /[,;?&\s](password|passwd|pass|pwd)\s*=|^[\w-]*:.*@/i;

/** Refuses a connection string in place of an address, which Node would repeat in every error. */
function checkAddress({ host, port, path }: Address & { path?: string }): void {
  if ([host, port, path].some((part) => PASSWORD_IN_ADDRESS.test(String(part)))) {
    throw new TypeError("the address of the client has a password in it: use the option password, or a redis:// URL");
  }
}

/** A server, or the master that ioredis finds through Sentinel. */
class SingleServer implements Server {
  readonly failsOver: boolean;

  constructor(private readonly options: RedisOptions) {
    [options, ...(options.sentinels ?? [])].forEach(checkAddress);
    this.failsOver = Boolean(options.sentinels);
  }

  leader(): RedisOptions {
    const { sentinels } = this.options;
    if (!sentinels) return this.options;
    const first = Math.floor(Math.random() * sentinels.length); // else a silent one would end every try
    return { ...this.options, sentinels: [...sentinels.slice(first), ...sentinels.slice(0, first)] };
  }

  forgetLeaders(): void {} // each new connection asks Sentinel
}

type Address = Pick<RedisOptions, "host" | "port">;
type SlotsRow = [first: number, last: number, ...replicas: [host: Buffer | null, port: number][]];
type Shard = { first: number; last: number; nodes: Address[] };

class ClusterServer implements Server {
  readonly failsOver = true;
  readonly #seeds: Address[];
  #learned: Address[];
  #shards?: Promise<Shard[]>;
  #turn = 0;

  constructor(private readonly client: Cluster) {
    const addressOf = ({ options: { host, port } }: Redis) => ({ host, port });
    // A client that never connects reads all spellings of a node: a port, a URL or an object.
    this.#seeds = (client["startupNodes"] as string[]).map((node) => addressOf(new Redis(node, { lazyConnect: true })));
    this.#seeds.forEach(checkAddress);
    this.#learned = client.nodes().map(addressOf);
  }

  async leader(stream: string, timeout: number): Promise<RedisOptions> {
    this.#shards ??= this.#discover(timeout);
    const slot = new Command("xlen", [stream]).getSlot();
    const shard = (await this.#shards).find(({ first, last }) => first <= slot && slot <= last);
    if (!shard) throw new Error(`the stream ${stream} has no leader`);
    return { ...this.client.options.redisOptions, ...shard.nodes[0] };
  }

  forgetLeaders(): void {
    this.#shards = undefined;
  }

  async #discover(timeout: number): Promise<Shard[]> {
    const nodes = [...new Map([...this.#seeds, ...this.#learned].map((n) => [`${n.host}:${n.port}`, n])).values()];
    const asked = nodes[this.#turn++ % nodes.length];
    const connection = new Connection({ ...this.client.options.redisOptions, ...asked });
    const [reply] = await connection.send([["CLUSTER", "SLOTS"]], timeout);
    connection.close();
    if (!Array.isArray(reply)) throw reply;
    const shards = (reply as SlotsRow[]).map(([first, last, ...replicas]) => ({
      first,
      last,
      nodes: replicas.map(([host, port]) => this.#remap({ host: host?.toString() || asked.host, port })),
    }));
    if (shards.length) this.#learned = shards.flatMap((shard) => shard.nodes);
    return shards;
  }

  #remap(address: Address): Address {
    const { natMap } = this.client.options;
    const key = `${address.host}:${address.port}`;
    return (typeof natMap === "function" ? natMap(key) : natMap?.[key]) ?? address;
  }
}
