// Finds the leader of a stream, with the addresses, login and TLS of the caller's client.
//
// The library opens its own connections. That of the client may have no timeout, may stay with a
// former leader, and cannot route the commands that Redis lacks.
import { type Cluster, Command, Redis, type RedisOptions } from "ioredis";
import { type Address, Discovery, type Shard } from "./discovery";

export type Client = Redis | Cluster;

export interface Server {
  readonly failsOver: boolean;
  /** Returns the options for a connection to the leader. Host and port tell leaders apart. */
  leader(stream: string, timeout: number, signal?: AbortSignal): RedisOptions | Promise<RedisOptions>;
  forgetLeaders(): void;
}

export function serverOf(client: Client): Server {
  // The library would bypass a mock, and reach the real server in its options.
  if (typeof client?.callBuffer !== "function" || typeof client.sendCommand !== "function" || !client.options) {
    throw new TypeError("a queue takes a client of ioredis, such as new Redis(); in place of a mock, new FakeClient()");
  }
  if (client.options.keyPrefix) {
    throw new TypeError("a queue takes a client without keyPrefix: put the prefix into the stream's name");
  }
  return client.isCluster ? new ClusterServer(client as Cluster) : new SingleServer((client as Redis).options);
}

const warnedClients = new WeakSet<Client>();

/** Warns once of a client that has left the database of its options, which the library's connections use. */
export function warnOfSelect(client: Client): void {
  const { condition, options } = client as Redis;
  const used = Number(options.db ?? 0);
  const selected = Number(condition?.select ?? used);
  if (selected === used || warnedClients.has(client)) return;
  warnedClients.add(client);
  const text = `the client has selected database ${selected}, but its queues use database ${used}`;
  process.emitWarning(`${text}: name the database in the client's URL or its option db`, { code: "STREAMD_SELECT" });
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

class ClusterServer implements Server {
  readonly failsOver = true;
  readonly #seeds: RedisOptions[];
  #learned: Address[];
  #discovery?: Discovery;
  #turn = 0;

  constructor(private readonly client: Cluster) {
    // A client that never connects reads all spellings of a node: a port, a URL or an object.
    this.#seeds = (client["startupNodes"] as string[]).map((node) => new Redis(node, { lazyConnect: true }).options);
    this.#seeds.forEach(checkAddress);
    this.#learned = client.nodes().map(({ options: { host, port } }) => ({ host, port }));
  }

  async leader(stream: string, timeout: number, signal?: AbortSignal): Promise<RedisOptions> {
    if (!this.#discovery || this.#discovery.abandoned) this.#discovery = this.#discover(timeout);
    const slot = new Command("xlen", [stream]).getSlot();
    const shard = (await this.#discovery.wait(signal)).find(({ first, last }) => first <= slot && slot <= last);
    if (!shard) throw new Error(`the stream ${stream} has no leader`);
    return this.#optionsOf(this.#remap(shard.nodes[0]));
  }

  forgetLeaders(): void {
    this.#discovery = undefined;
  }

  #discover(timeout: number): Discovery {
    const nodes = [...new Map([...this.#seeds, ...this.#learned].map((n) => [`${n.host}:${n.port}`, n])).values()];
    const nextNode = () => {
      const { host, port } = nodes[this.#turn++ % nodes.length];
      return this.#optionsOf({ host, port });
    };
    const learn = (shards: Shard[]) => {
      if (shards.length) this.#learned = shards.flatMap((shard) => shard.nodes.map((node) => this.#remap(node)));
    };
    const discovery = new Discovery(nextNode, nodes.length, timeout);
    discovery.shards.then(learn).catch(() => {}); // the waiting calls get the error
    return discovery;
  }

  /** Takes login and TLS from the node's own seed, else from redisOptions, else from another seed. */
  #optionsOf(node: Address): RedisOptions {
    const shared: RedisOptions = this.client.options.redisOptions ?? {};
    const own = this.#seeds.find(({ host, port }) => host === node.host && port === node.port) ?? {};
    const sources = [own, shared, ...this.#seeds];
    const login = sources.find(({ password }) => password) ?? sources.find(({ username }) => username);
    // rediss:// gives the value true, which must not replace the certificates of another source.
    const secure = sources.find(({ tls }) => tls && typeof tls === "object") ?? sources.find(({ tls }) => tls);
    return {
      ...shared,
      username: login?.username || shared.username,
      password: login?.password,
      tls: secure?.tls,
      family: shared.family ?? this.#seeds[0]?.family,
      ...node,
    };
  }

  #remap(address: Address): Address {
    const { natMap } = this.client.options;
    const key = `${address.host}:${address.port}`;
    return (typeof natMap === "function" ? natMap(key) : natMap?.[key]) ?? address;
  }
}
