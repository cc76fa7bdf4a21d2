// The change feed as an iterator.
import { checkPrefixes, Connection, pauseSince, Refusal, settings, sleep, warnOfUnknown } from './connection';
import type { ServerOptions, Status } from './connection';

const BLOCK = 2000;

export interface FollowOptions extends ServerOptions {
  /** The default is all keys. */
  prefix?: string | readonly string[];
  /** That of an earlier batch. The default is now. */
  position?: string | null;
  /** Further words for FEED.FOLLOW. */
  flags?: readonly ('KEYSONLY' | 'WITHMETA' | 'WITHOLD' | 'ALLDBS')[];
  /** Ends the iteration, also while it waits. */
  signal?: AbortSignal;
}

/**
 * The change of a key, or a reset, at which the consumer forgets all keys. `cmd` is the outcome of
 * the change. The other fields are `more`, and those that the flags ask for.
 */
export type FeedEvent<Text = string> = Record<string, unknown> &
  ({ op: 'change'; key: Text; cmd?: Text[] } | { op: 'reset'; reason: 'flush' | 'swap' | 'gap' });

/** Events, and the position after them. Store the position even if there are no events. */
export interface Batch<Text = string> {
  events: FeedEvent<Text>[];
  position: string;
  /** `primary` or `replica` once caught up, `behind`, or `stale` on a replica without its primary. */
  status: Status;
}

/**
 * Yields each change after a position once, in order for each key, and reconnects by itself. The
 * first batch comes at once. Without a position it has no events, and the position of that moment.
 * Throws if the server refuses, or can't be reached at the start.
 */
export async function* follow(url: string, options: FollowOptions = {}): AsyncGenerator<Batch, void> {
  for await (const batch of followBuffer(url, options)) {
    for (const event of batch.events) {
      for (const name in event) event[name] = decode(event[name]);
    }
    yield batch as Batch<unknown> as Batch;
  }
}

function decode(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(decode);
  return Buffer.isBuffer(value) ? value.toString() : value;
}

/** Does what `follow` does, for keys and values that are not UTF-8. */
export async function* followBuffer(url: string, options: FollowOptions = {}): AsyncGenerator<Batch<Buffer>, void> {
  const { prefix = '', flags = [], signal, onError } = options;
  warnOfUnknown(options, ['prefix', 'position', 'flags', 'signal']);
  const words = [...flags, ...checkPrefixes(prefix).flatMap((p) => ['PREFIX', p])];
  const server = settings(url, options);
  let position = options.position || '$';
  let status: Status | undefined;
  let worked = performance.now();

  for (let reached = false; !signal?.aborted; await sleep(pauseSince(worked), signal)) {
    const connection = new Connection(server);
    const close = () => connection.close();
    signal?.addEventListener('abort', close);
    try {
      await connection.open('kevy-follow');
      if (connection.cluster) {
        throw new Refusal("a node of a cluster has only its own group's changes: use kevy feed relay");
      }
      for (;;) {
        // The first request does not wait: a second "$" after a lost connection would skip changes.
        const batch = await connection.follow(position, words, status ? BLOCK : 0);
        worked = performance.now();
        if (batch.events.length === 0 && batch.position === position && batch.status === status) continue;
        ({ position, status } = batch);
        for (const event of batch.events) {
          event.op = String(event.op);
          if (event.op === 'reset') event.reason = String(event.reason);
        }
        yield batch as Batch<Buffer>;
      }
    } catch (error) {
      reached ||= connection.reached;
      if (signal?.aborted) return;
      if (error instanceof Refusal || !reached) throw error;
      onError?.(error as Error);
    } finally {
      signal?.removeEventListener('abort', close);
      close();
    }
  }
}
