import { checkPrefixes, warnOfUnknown, type ServerOptions } from './connection';
import { read, type ManyLoader } from './read';
import { Table, type Limits, type Stats } from './table';
import { Watcher } from './watcher';

export interface CacheOptions extends ServerOptions {
  /** Of the keys to cache. The empty prefix stands for all keys. */
  prefix: string | readonly string[];
  /** Bounds the cache, which drops the least recently used entry. The default is 10,000. */
  maxEntries?: number;
  /** How old a hit can be. The default is 1,000. */
  maxStalenessMs?: number;
  /**
   * How long an entry is served at most. It bounds what the feed can't report, such as a TTL that has
   * run out in a followed Redis. Each entry ends up to a fifth earlier. By default there is no such age.
   */
  maxAgeMs?: number;
  /** Also bounds the cache, by the size of its keys and values. By default there is no such bound. */
  maxBytes?: number;
  /** The size of a value, for `maxBytes`. The default knows strings, Buffers and null. */
  sizeOf?(this: void, value: unknown): number;
  /** Lets `connect` succeed although the server can't be reached. Reads call the loader until it can. */
  startOffline?: boolean;
}

const OPTIONS = ['prefix', 'maxEntries', 'maxStalenessMs', 'maxAgeMs', 'maxBytes', 'sizeOf', 'startOffline'];

function byteLength(value: unknown): number {
  if (value === null || value === undefined) return 0;
  if (typeof value === 'string' || ArrayBuffer.isView(value)) return Buffer.byteLength(value as string | Uint8Array);
  throw new TypeError(`maxBytes needs the option sizeOf for a value of type ${typeof value}`);
}

function limitsOf(options: Partial<CacheOptions> = {}): Limits {
  const { maxEntries = 10_000, maxStalenessMs = 1000, maxAgeMs = Infinity, maxBytes = Infinity } = options;
  if (!Number.isInteger(maxEntries) || maxEntries < 1) {
    throw new RangeError(`maxEntries is ${maxEntries}, and must be a positive integer`);
  }
  if (!Number.isFinite(maxStalenessMs) || maxStalenessMs < 10) {
    throw new RangeError(`maxStalenessMs is ${maxStalenessMs}, and must be a number from 10 on`);
  }
  if (typeof maxAgeMs !== 'number' || !(maxAgeMs > 0)) {
    throw new RangeError(`maxAgeMs is ${maxAgeMs}, and must be a positive number`);
  }
  if (maxBytes !== Infinity && (!Number.isInteger(maxBytes) || maxBytes < 1)) {
    throw new RangeError(`maxBytes is ${maxBytes}, and must be a positive integer`);
  }
  return { maxEntries, maxStalenessMs, maxAgeMs, maxBytes, sizeOf: options.sizeOf ?? byteLength };
}

/**
 * An in-process cache that the change feed invalidates. A hit reflects every write that the primary
 * had acknowledged `maxStalenessMs` before, if the loader reads from the server that the cache follows.
 */
export class Cache {
  readonly #prefixes: string[];
  readonly #table: Table;
  readonly #watcher: Watcher;
  #closed = false;

  /**
   * Connects to a server, to the primary port of a replica group, or to any node of a cluster.
   * Rejects if the server refuses, and without `startOffline` also if it can't be reached. If it is
   * only not ready yet, the cache begins by calling the loader.
   */
  static async connect(url: string, options: CacheOptions): Promise<Cache> {
    const cache = new Cache(url, options);
    await cache.#watcher.start(options.startOffline ?? false);
    return cache;
  }

  private constructor(url: string, options: CacheOptions) {
    this.#table = new Table(limitsOf(options));
    this.#prefixes = checkPrefixes(options?.prefix);
    warnOfUnknown(options, OPTIONS);
    this.#watcher = new Watcher(url, options, this.#prefixes, this.#table);
  }

  /**
   * Returns the cached value, or else that of `load(key)`. All callers get the same object, so they
   * must not modify it.
   *
   * Concurrent misses share one load, and its error. After a timeout or a cancellation, those who have
   * waited share a second load instead. Errors are not cached.
   */
  async get<T>(key: string, load: (key: string) => T | PromiseLike<T>): Promise<T> {
    const name = this.#admit(key);
    const entry = this.#table.hit(name);
    if (entry) return entry.value as T;
    const [value] = await read<T>(this.#table, [name], async () => [await load(name)]);
    return value;
  }

  /**
   * Does what `get` does for each key, and resolves to the values in their order. `load` gets all keys
   * that are neither cached nor being loaded. It returns a value for each, as MGET does.
   */
  async getMany<T>(keys: readonly string[], load: ManyLoader<T>): Promise<T[]> {
    return read(this.#table, keys.map((key) => this.#admit(key)), load);
  }

  /** Drops a key, so that this process reads its own write. No later `get` has a value whose load began before. */
  invalidate(key: string): void {
    this.#table.invalidate(key.toWellFormed());
  }

  /** Does what `invalidate` does, for all keys. */
  clear(): void {
    this.#table.clear();
  }

  stats(): Stats {
    return this.#table.stats();
  }

  /** Closes the connections, which keep the process alive until then, and drops the entries. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#watcher.stop();
    this.#table.reset({ count: false });
  }

  /** Checks a key, and returns the name that it has in the feed. */
  #admit(key: string): string {
    if (this.#closed) throw new Error('the cache is closed');
    if (!this.#prefixes.some((prefix) => key.startsWith(prefix))) {
      throw new RangeError(`the key ${JSON.stringify(key)} has none of the cache's prefixes`);
    }
    // Half of a surrogate pair reaches the server as U+FFFD, and the feed names the key that way.
    return key.toWellFormed();
  }
}
