// The entries of a cache, the loads under way, and the time until which entries may be served.
import { LRUCache } from 'lru-cache';

/** A cache's counters and its state. Each key that is read is a hit, a miss or a bypass. */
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
  /** The size of the entries, with `maxBytes`. */
  bytes: number;
  /** The feed has caught up within `maxStalenessMs`, so entries are served. */
  live: boolean;
  /** What has gone wrong since the feed last caught up. */
  error?: Error;
}

export interface Limits {
  maxEntries: number;
  maxStalenessMs: number;
  maxAgeMs: number;
  maxBytes: number;
  sizeOf(value: unknown): number;
}

export interface Entry {
  value: unknown;
  size: number;
  ends: number;
}

export type Outcome = Entry | { error: unknown };

/** The load of a key, which concurrent misses share. */
export class Flight {
  settle!: (outcome: Outcome) => void;
  readonly outcome = new Promise<Outcome>((resolve) => (this.settle = resolve));

  constructor(
    readonly key: string,
    readonly began: number,
  ) {}
}

export class Table {
  error?: Error;
  readonly #entries: LRUCache<string, Entry>;
  /** The loads whose key has not changed since they began, oldest first. */
  readonly #flights = new Map<string, Flight[]>();
  readonly #counts = { hits: 0, misses: 0, bypasses: 0, invalidations: 0, resets: 0 };
  #liveUntil = 0;

  constructor(readonly limits: Limits) {
    const bySize = { maxSize: limits.maxBytes, sizeCalculation: (entry: Entry) => Math.max(entry.size, 1) };
    this.#entries = new LRUCache({ max: limits.maxEntries, ...(limits.maxBytes < Infinity ? bySize : {}) });
  }

  hit(key: string): Entry | undefined {
    const entry = this.#lookup(key, performance.now());
    if (entry) this.#counts.hits++;
    return entry;
  }

  /** Returns the hits, the new flights that the caller must finish, and the flights of other callers. */
  divide(keys: string[], { count, share }: { count: boolean; share: boolean }) {
    const now = performance.now();
    const live = this.#live(now);
    const hits = new Map<string, Entry>();
    const own: Flight[] = [];
    const shared: Flight[] = [];

    for (const key of keys) {
      const entry = this.#lookup(key, now);
      const other = live && share ? this.#joinable(key, now) : undefined;
      if (entry) hits.set(key, entry);
      else if (other) shared.push(other);
      else own.push(new Flight(key, now));
    }
    for (const flight of live ? own : []) {
      this.#flights.set(flight.key, [...(this.#flights.get(flight.key) ?? []), flight]);
    }

    if (count) {
      this.#counts.hits += hits.size;
      this.#counts[live ? 'misses' : 'bypasses'] += own.length + shared.length;
    }
    return { hits, own, shared };
  }

  /** Makes the entry for a loaded value. */
  entry({ key, began }: Flight, value: unknown): Entry {
    const size = this.limits.maxBytes < Infinity ? Buffer.byteLength(key) + Math.ceil(this.limits.sizeOf(value)) : 0;
    if (!(size >= 0)) throw new TypeError('sizeOf must return a number of bytes');

    // Entries that were loaded together end at different times.
    return { value, size, ends: began + this.limits.maxAgeMs * (1 - Math.random() / 5) };
  }

  /**
   * Ends a load, and stores its entry unless the key has changed meanwhile. That change has found no
   * entry to drop, so the old value would stay for good.
   */
  finish(flight: Flight, outcome: Outcome): void {
    flight.settle(outcome);
    const flights = this.#flights.get(flight.key) ?? [];
    const unchanged = flights.includes(flight);
    let others = flights.filter((other) => other !== flight);
    if (unchanged && 'value' in outcome) {
      if (outcome.size <= this.limits.maxBytes) this.#entries.set(flight.key, outcome);
      others = []; // they would only store the same
    }
    if (others.length > 0) this.#flights.set(flight.key, others);
    else this.#flights.delete(flight.key);
  }

  invalidate(key: string): void {
    this.#flights.delete(key);
    if (this.#entries.delete(key)) this.#counts.invalidations++;
  }

  /** Drops all entries and loads. */
  clear({ count = true } = {}): void {
    this.#entries.clear();
    this.#flights.clear();
    if (count) this.#counts.resets++;
  }

  /** Does what `clear` does. Nothing is stored until the next `confirm`. */
  reset({ count = true } = {}): void {
    this.clear({ count });
    this.#liveUntil = 0;
  }

  /** Notes that all writes that were acknowledged before a time have been applied. */
  confirm(asOf: number): void {
    this.#liveUntil = asOf + this.limits.maxStalenessMs;
    this.error = undefined;
  }

  stats(): Stats {
    const { size: entries, calculatedSize: bytes } = this.#entries;
    return { ...this.#counts, entries, bytes, live: this.#live(performance.now()), error: this.error };
  }

  #live(now: number): boolean {
    return now < this.#liveUntil;
  }

  #lookup(key: string, now: number): Entry | undefined {
    const entry = this.#live(now) ? this.#entries.get(key) : undefined;
    if (!entry || now < entry.ends) return entry;
    this.#entries.delete(key);
    return undefined;
  }

  /** Returns the newest load of a key, unless it is so old that it may hang. */
  #joinable(key: string, now: number): Flight | undefined {
    const flight = this.#flights.get(key)?.at(-1);
    const oldest = now - Math.min(this.limits.maxStalenessMs, this.limits.maxAgeMs);
    return flight && flight.began > oldest ? flight : undefined;
  }
}
