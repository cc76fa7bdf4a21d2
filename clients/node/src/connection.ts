// What the cache and follow share: connections, their errors, and prefixes.
import { setTimeout } from 'node:timers/promises';
import { Redis, type RedisOptions } from 'ioredis';

/** How long a server may be silent, in ms, beyond the time that a request asks it to wait. */
const PATIENCE = 3000;

const TEMPORARY =
  /^(LOADING|BUSY|MISCONF|MASTERDOWN|TRYAGAIN|CLUSTERDOWN|ERR (the store is closing|max number|reading the log))/;

export type Status = 'primary' | 'replica' | 'stale' | 'behind';

export interface ServerOptions {
  /** Further options of ioredis, such as `tls`. */
  redis?: RedisOptions;
  /** Is told of each failure after which the library tries again. */
  onError?: (error: Error) => void;
}

/** An error that points at a wrong setup, so that trying again is no use. */
export class Refusal extends Error {}

/** Returns the options of a connection that neither retries nor queues, and whose requests wait for `block` ms. */
export function settings(url: string, { redis = {} }: ServerOptions, block: number): RedisOptions {
  // ioredis would take an unset variable for localhost.
  if (!url) throw new TypeError('the URL is missing');
  const { options } = new Redis(url, { ...redis, lazyConnect: true });
  if (options.keyPrefix) throw new TypeError('keyPrefix is not supported: use the whole names of the keys');
  return {
    ...options,
    protocol: 2,
    replyMapping: 'legacy',
    retryStrategy: null,
    enableOfflineQueue: false,
    enableReadyCheck: false,
    disableClientInfo: true,
    disconnectTimeout: 0,
    connectTimeout: PATIENCE,
    socketTimeout: PATIENCE + block,
  };
}

export class Connection {
  cluster = false;
  /** The server has answered, if only with an error. */
  reached = false;
  readonly #redis: Redis;
  #cause?: Error;

  constructor(options: RedisOptions) {
    // A command only learns that the connection is closed. The cause comes as an event.
    this.#redis = new Redis({ ...options, replyMapping: 'legacy' }).on('error', (error) => (this.#cause ??= error));
  }

  async open(name: string): Promise<void> {
    await this.#explained(this.#redis.connect());
    this.cluster = String(fields(await this.ask('HELLO', '2', 'SETNAME', name)).mode) === 'cluster';
    this.reached = true;
  }

  ask<Reply = unknown[]>(command: string, ...args: string[]): Promise<Reply> {
    return this.#explained(this.#redis.callBuffer(command, ...args) as Promise<Reply>);
  }

  async follow(from: string, options: string[], block = 0) {
    const args = [from, 'WITHSTATUS', 'COUNT', '4096', ...options, ...(block ? ['BLOCK', `${block}`] : [])];
    const [position, events, status] = await this.ask<[Buffer, unknown[][], Buffer]>('FEED.FOLLOW', ...args);
    return { position: String(position), events: events.map(fields), status: String(status) as Status };
  }

  close(): void {
    this.#redis.disconnect();
  }

  async #explained<T>(reply: Promise<T>): Promise<T> {
    try {
      const value = await reply;
      if (this.#cause) throw this.#cause; // after a refused SELECT, ioredis goes on in database 0
      return value;
    } catch (error) {
      const cause = this.#cause ?? (error as Error);
      if (cause.name !== 'ReplyError') throw cause;
      this.reached = true;
      let { message } = cause;
      if (message.startsWith('ERR unknown command')) message = `the server is not kevy: ${message}`;
      if (message === 'ERR syntax error') message = `this kevy is too old, or a flag is wrong: ${message}`;
      throw TEMPORARY.test(message) ? new Error(message) : new Refusal(message); // the cause has AUTH's arguments
    }
  }
}

function fields(reply: unknown[]): Record<string, unknown> {
  const named: Record<string, unknown> = {};
  for (let i = 0; i < reply.length; i += 2) named[String(reply[i])] = reply[i + 1];
  return named;
}

export function checkPrefixes(prefix: string | readonly string[] = []): string[] {
  const prefixes = [prefix].flat();
  if (prefixes.length === 0) throw new TypeError("no prefix: name one, or '' for all keys");
  for (const p of prefixes) {
    if (p.includes('*')) throw new TypeError(`a prefix is not a pattern: use '${p.split('*')[0]}' in place of '${p}'`);
  }
  return prefixes;
}

/** Returns the pause after so many failures in a row, with jitter so that clients don't return together. */
export function backoff(failures: number): number {
  return Math.min(25 * 2 ** failures, 1000) * (1 - Math.random() / 2);
}

/** Waits until the time is over or the signal is aborted. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  if (ms > 0) await setTimeout(ms, undefined, { signal }).catch(() => {});
}
