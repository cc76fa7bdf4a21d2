// One read of some keys: which it loads, which it waits for, and what it does when a load fails.
import type { Entry, Flight, Table } from './table';

export type ManyLoader<T> = (keys: string[]) => readonly T[] | PromiseLike<readonly T[]>;

/**
 * A read tries again if it has waited for a caller who gave up. The last attempt shares no load, so
 * that timeouts don't add up.
 */
const ATTEMPTS = ['first', 'second', 'last'] as const;

const GIVING_UP = /abort|cancel|timed? ?out|deadline/i;
const DEEPEST_CAUSE = 8; // causes may form a circle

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
      else if (!gaveUp(outcome.error)) throw outcome.error;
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
 * tells for ioredis's "Command timed out", and the reason of an AbortSignal may be any string. Other
 * objects than Errors are thrown too, such as a Response for 404.
 */
function gaveUp(error: unknown, depth = 0): boolean {
  if (typeof error !== 'object' || error === null) return depth === 0;
  const { name, message, code, cause, errors } = error as Record<string, unknown>;
  if ([name, message, code].some((text) => typeof text === 'string' && GIVING_UP.test(text))) return true;
  return depth < DEEPEST_CAUSE && [cause, errors].flat().some((inner) => gaveUp(inner, depth + 1));
}
