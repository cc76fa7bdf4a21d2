// One read of some keys: which it loads, which it waits for, and what it does when a load fails.
import type { Entry, Flight, Table } from './table';

export type ManyLoader<T> = (keys: string[]) => readonly T[] | PromiseLike<readonly T[]>;

/**
 * An error does not always show that it is only its caller's timeout, so a read never takes that of
 * the first load that it has shared. It takes that of the second, unless that caller has given up.
 * The last attempt shares no load, so that timeouts don't add up.
 */
const ATTEMPTS = ['first', 'second', 'last'] as const;

export async function read<T>(table: Table, keys: string[], load: ManyLoader<T>): Promise<T[]> {
  const found = new Map<string, Entry>();
  for (const attempt of ATTEMPTS) {
    const missing = [...new Set(keys)].filter((key) => !found.has(key));
    if (missing.length === 0) break;
    const { hits, own, shared } = table.divide(missing, { count: attempt === 'first', share: attempt !== 'last' });
    for (const [key, entry] of hits) found.set(key, entry);

    // A caller loads before it waits, or two callers could wait for each other's keys.
    if (own.length > 0) {
      const entries = await loadOwn(table, own, load);
      own.forEach(({ key }, i) => found.set(key, entries[i]));
    }
    for (const flight of shared) {
      const outcome = await flight.outcome;
      if ('value' in outcome) found.set(flight.key, outcome);
      else if (attempt === 'second' && !gaveUp(outcome.error)) throw outcome.error;
    }
  }
  return keys.map((key) => found.get(key)!.value as T);
}

/** Calls the loader for the caller's own flights, and ends them. */
async function loadOwn<T>(table: Table, own: Flight[], load: ManyLoader<T>): Promise<Entry[]> {
  try {
    const values = await load(own.map(({ key }) => key));
    if (!Array.isArray(values) || values.length !== own.length) {
      throw new TypeError(`the loader must return an array with a value for each of its ${own.length} keys`);
    }
    const entries = own.map((flight, i) => table.entry(flight, values[i]));
    own.forEach((flight, i) => table.finish(flight, entries[i]));
    return entries;
  } catch (error) {
    for (const flight of own) table.finish(flight, { error });
    throw error;
  }
}

/**
 * Returns whether a load has ended because of its caller's timeout or cancellation. Only the text
 * tells for ioredis's "Command timed out", and the reason of an AbortSignal need not be an Error.
 */
function gaveUp(error: unknown): boolean {
  return !(error instanceof Error) || /abort|cancel|timed? ?out|deadline/i.test(`${error.name} ${error.message}`);
}
