import { checkPrefixes, type ServerOptions } from './connection';
import { Table, type Stats } from './table';
import { Watcher } from './watcher';

export interface CacheOptions extends ServerOptions {
  /** Of the keys to cache. The empty prefix stands for all keys. */
  prefix: string | readonly string[];
  /** Bounds the cache, which drops the least recently used entry. The default is 10,000. */
  maxEntries?: number;
  /** How old a hit can be. The default is 1,000. */
  maxStalenessMs?: number;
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
   * Rejects if the server can't be reached, or refuses. If it is only not ready yet, the cache begins
   * by calling the loader.
   */
  static async connect(url: string, options: CacheOptions): Promise<Cache> {
    const cache = new Cache(url, options);
    await cache.#watcher.start();
    return cache;
  }

  private constructor(url: string, options: CacheOptions) {
    const { prefix, maxEntries = 10_000, maxStalenessMs = 1000 } = { ...options };
    if (!Number.isInteger(maxEntries) || maxEntries < 1) {
      throw new RangeError(`maxEntries is ${maxEntries}, and must be a positive integer`);
    }
    if (!Number.isFinite(maxStalenessMs) || maxStalenessMs < 10) {
      throw new RangeError(`maxStalenessMs is ${maxStalenessMs}, and must be a number from 10 on`);
    }
    this.#prefixes = checkPrefixes(prefix);
    this.#table = new Table(maxEntries, maxStalenessMs);
    this.#watcher = new Watcher(url, options, this.#prefixes, this.#table);
  }

  /**
   * Returns the cached value, or else that of `load(key)`. Concurrent misses share one load. Errors
   * are not cached. All callers get the same object, so they must not modify it.
   */
  async get<T>(key: string, load: (key: string) => T | PromiseLike<T>): Promise<T> {
    if (this.#closed) throw new Error('the cache is closed');
    if (!this.#prefixes.some((prefix) => key.startsWith(prefix))) {
      throw new RangeError(`the key ${JSON.stringify(key)} has none of the cache's prefixes`);
    }
    // Half of a surrogate pair reaches the server as U+FFFD, and the feed names the key that way.
    return (await this.#table.get(key.toWellFormed(), load)) as T;
  }

  /** Drops a key, so that this process reads its own write. No later `get` has a value whose load began before. */
  invalidate(key: string): void {
    this.#table.invalidate(key.toWellFormed());
  }

  stats(): Stats {
    return this.#table.stats();
  }

  /** Closes the connections, which keep the process alive until then, and drops the entries. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#watcher.stop();
    this.#table.clear();
  }
}
