// Applies the feeds of all groups to a table, by the rules in docs/guides/cache.md.
import type { RedisOptions } from 'ioredis';
import { Connection, pauseSince, Refusal, settings, sleep, type ServerOptions } from './connection';
import type { Table } from './table';

const SLOTS = 16384;

// A cache that is not live gives up its entries when it has read this many events to save them.
// A load costs a round trip, which is about as much as EVENTS_PER_LOAD events.
const LEAST_BACKLOG = 50_000;
const EVENTS_PER_LOAD = 20;

/** The codes with which Node refuses a server's certificate, such as DEPTH_ZERO_SELF_SIGNED_CERT. */
const DISTRUSTED = /CERT|UNABLE_TO_VERIFY/;

/** Stands in for the marker of a server outside a cluster. */
const ALONE = { group: '', owned: `0-${SLOTS - 1}` };

/** The empty address is that of the URL. */
type Address = Pick<RedisOptions, 'host' | 'port' | 'path'>;
type SlotRange = [first: number, last: number, ...primaryAndReplicas: [host: Buffer | null, port: number][]];
type Marker = Record<'event' | 'group' | 'other' | 'owned', string>;

function markerOf(event: Record<string, unknown>): Marker {
  return JSON.parse(String((event.cmd as Buffer[]).at(-1))) as Marker;
}

/** Counts slots such as "0-99,200". */
function countSlots(ranges: string): number {
  const bounds = ranges.split(',').filter(Boolean).map((range) => range.split('-').map(Number));
  return bounds.reduce((sum, [first, last = first]) => sum + last - first + 1, 0);
}

function distinct(nodes: Address[]): Address[] {
  return [...new Map(nodes.map((node) => [`${node.host}:${node.port}`, node])).values()];
}

export class Watcher {
  readonly #table: Table;
  readonly #seed: RedisOptions;
  readonly #options: string[];
  readonly #onError: ServerOptions['onError'];
  readonly #stopping = new AbortController();
  #running?: Promise<void>;

  #nodes: Address[] = [{}];
  readonly #opened: Connection[] = [];
  /** By group; empty while disconnected. */
  readonly #feeds = new Map<string, Connection>();
  /** By group; they outlive the connections. */
  #positions = new Map<string, string>();
  /** All groups have caught up once since their first positions. */
  #settled = false;
  /** Events that were read since the cache was last live. */
  #backlog = 0;

  constructor(url: string, server: ServerOptions, prefixes: string[], table: Table) {
    this.#table = table;
    this.#seed = settings(url, server);
    this.#options = ['KEYSONLY', 'NOMOVES', 'WITHMARKERS', ...prefixes.flatMap((prefix) => ['PREFIX', prefix])];
    this.#onError = server.onError;
  }

  /** Makes the first round, and rejects with an error that points at a wrong setup. */
  async start(offline: boolean): Promise<void> {
    try {
      await this.#round();
    } catch (error) {
      const reached = this.#opened.some((connection) => connection.reached);
      this.#disconnect();
      const distrusted = DISTRUSTED.test((error as NodeJS.ErrnoException).code ?? '');
      if (error instanceof Refusal || distrusted || !(reached || offline)) throw error;
      this.#table.error = error as Error;
    }
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#disconnect();
    await this.#running;
  }

  async #run(): Promise<void> {
    // The limit needs regular requests anyway. With BLOCK, each write would wake all caches on top of that.
    const { signal } = this.#stopping;
    for (let worked = performance.now(); !signal.aborted; ) {
      const began = performance.now();
      try {
        if (await this.#round()) {
          worked = performance.now();
          await sleep(began + Math.min(this.#table.limits.maxStalenessMs / 2, 1000) - worked, signal);
        }
      } catch (error) {
        if (signal.aborted) return;
        this.#disconnect();
        this.#report(error as Error);
        await sleep(pauseSince(worked), signal);
      }
    }
  }

  #report(error: Error): void {
    this.#table.error = error;
    try {
      this.#onError?.(error);
    } catch (thrown) {
      // Nobody would restart the watcher.
      process.emitWarning(`kevy's onError has thrown: ${String(thrown)}`, { code: 'KEVY_ON_ERROR' });
    }
  }

  /** Reads each group's feed once, and returns whether all have caught up. */
  async #round(): Promise<boolean> {
    if (this.#feeds.size === 0) await this.#connect();

    // A reply may have been long on its way, so it only speaks for the time of its request.
    const asked = performance.now();
    let caughtUp = true;
    for (const [group, connection] of this.#feeds) {
      const { position, events, status } = await connection.follow(this.#positions.get(group)!, this.#options);
      for (const event of events) this.#apply(event);
      this.#positions.set(group, position);
      this.#backlog += events.length;

      if (status === 'behind') caughtUp = false;
      else if (status !== 'primary' && connection.cluster) throw new Error(`the group ${group} has another primary`);
      else if (status !== 'primary' && status !== 'replica') throw new Error('the server lacks changes of its primary');
    }
    if (caughtUp) {
      this.#settled = true;
      this.#backlog = 0;
      this.#table.confirm(asked);
    } else {
      this.#checkBacklog();
    }
    return caughtUp;
  }

  /** Starts over if catching up costs more than loading the entries again. */
  #checkBacklog(): void {
    const { live, entries } = this.#table.stats();
    if (live) this.#backlog = 0;
    if (this.#backlog > LEAST_BACKLOG + EVENTS_PER_LOAD * entries) {
      this.#startOver('the cache is too far behind the feed');
    }
  }

  #apply(event: Record<string, unknown>): void {
    switch (String(event.op)) {
      case 'change':
        return this.#table.invalidate(String(event.key));
      case 'reset':
        if (String(event.reason) === 'gap') this.#startOver('the feed has a gap'); // it may hide a marker
        return this.#table.reset();
      case 'marker': {
        // Slots may move among the followed groups. A move between the first positions of two
        // groups, however, may have had their slots counted twice.
        const marker = markerOf(event);
        const leaves = marker.event === 'released' && !this.#positions.has(marker.other);
        if (leaves || !this.#settled || !this.#positions.has(marker.group)) {
          this.#startOver("the cluster's groups have changed");
        }
      }
    }
  }

  /** Gives up the positions, and with them the entries. */
  #startOver(why: string): never {
    this.#table.reset();
    this.#positions.clear();
    this.#settled = false;
    this.#backlog = 0;
    throw new Error(why);
  }

  /** Connects to each group. The positions stay if the groups are the same. */
  async #connect(): Promise<void> {
    // A node's map may be old. Each group's own marker says what it serves.
    const now = new Map<string, string>();
    let served = 0;
    for (const address of await this.#discover()) {
      const connection = await this.#dial(address);
      const { position, events } = await connection.follow('$', this.#options);
      const { group, owned } = connection.cluster && events.length > 0 ? markerOf(events[0]) : ALONE;
      if (now.has(group)) continue;
      this.#feeds.set(group, connection);
      now.set(group, position);
      served += countSlots(owned);
    }

    if (served !== SLOTS) throw new Error("the cluster's primaries do not serve each slot once");
    if (this.#positions.size === 0) this.#positions = now;
    if (now.size !== this.#positions.size || [...now.keys()].some((group) => !this.#positions.has(group))) {
      this.#startOver("the cluster's groups have changed");
    }
  }

  /** Returns the addresses to follow. It asks a random node, because any one may be down or cut off. */
  async #discover(): Promise<Address[]> {
    const asked = this.#nodes[Math.floor(Math.random() * this.#nodes.length)];
    const connection = await this.#dial(asked);
    const ranges = connection.cluster ? await connection.ask<SlotRange[]>('CLUSTER', 'SLOTS') : [];
    connection.close();

    const ownHost = asked.host ?? this.#seed.host;
    const groups = ranges.map(([, , ...nodes]) =>
      nodes.map(([host, port]) => ({ host: host?.toString() || ownHost, port, path: undefined })),
    );
    if (groups.length > 0) this.#nodes = [{}, ...distinct(groups.flat())];
    return connection.cluster ? distinct(groups.map(([primary]) => primary)) : [{}];
  }

  async #dial(address: Address): Promise<Connection> {
    this.#stopping.signal.throwIfAborted();
    const connection = new Connection({ ...this.#seed, ...address });
    this.#opened.push(connection);
    await connection.open('kevy-cache');
    return connection;
  }

  #disconnect(): void {
    this.#feeds.clear();
    for (const connection of this.#opened.splice(0)) connection.close();
  }
}
