import { LRUCache } from 'lru-cache';

/** A cache's counters and its state. Each `get` is a hit, a miss or a bypass. */
export interface Stats {
  hits: number;
  misses: number;
  /** Reads that went to the loader because the cache was not live. */
  bypasses: number;
  /** Entries that were dropped because their key changed. */
  invalidations: number;
  /** How often all entries were dropped. */
  resets: number;
  entries: number;
  /** The feed has caught up within `maxStalenessMs`, so entries are served. */
  live: boolean;
  /** What has gone wrong since the feed last caught up. */
  error?: Error;
}

/** The entries of a cache, and the time until which they may be served. */
export class Table {
  error?: Error;
  readonly #entries: LRUCache<string, Promise<unknown>>;
  /** The loads whose key has not changed since they began. */
  readonly #flights = new Map<string, Promise<unknown>>();
  readonly #counts = { hits: 0, misses: 0, bypasses: 0, invalidations: 0, resets: 0 };
  #liveUntil = 0;

  constructor(max: number, readonly limit: number) {
    this.#entries = new LRUCache({ max });
  }

  get(key: string, load: (key: string) => unknown): unknown {
    if (!this.#live()) {
      this.#counts.bypasses++;
      return load(key);
    }
    const entry = this.#entries.get(key);
    this.#counts[entry ? 'hits' : 'misses']++;
    return entry ?? this.#flights.get(key) ?? this.#load(key, load);
  }

  #load(key: string, load: (key: string) => unknown): Promise<unknown> {
    const flight = Promise.resolve(key).then(load);
    this.#flights.set(key, flight);

    // A change during the load has found no entry to drop, so the old value would stay for good.
    const finish = (loaded: boolean) => {
      if (this.#flights.get(key) !== flight) return;
      this.#flights.delete(key);
      if (loaded) this.#entries.set(key, flight);
    };
    flight.then(() => finish(true), () => finish(false));
    return flight;
  }

  invalidate(key: string): void {
    this.#flights.delete(key);
    if (this.#entries.delete(key)) this.#counts.invalidations++;
  }

  /** Drops all entries and loads. Nothing is stored until the next `confirm`. */
  clear(): void {
    this.#entries.clear();
    this.#flights.clear();
    this.#liveUntil = 0;
  }

  reset(): void {
    this.clear();
    this.#counts.resets++;
  }

  /** Notes that all writes that were acknowledged before a time have been applied. */
  confirm(asOf: number): void {
    this.#liveUntil = asOf + this.limit;
    this.error = undefined;
  }

  stats(): Stats {
    return { ...this.#counts, entries: this.#entries.size, live: this.#live(), error: this.error };
  }

  #live(): boolean {
    return performance.now() < this.#liveUntil;
  }
}
