// What the cache and follow share: connections, their errors, and prefixes.
import { setTimeout as delay } from 'node:timers/promises';
import Redis, { type RedisOptions } from 'ioredis';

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

/** Warns of options that would be ignored, such as a misspelled one, or `db` outside of `redis`. */
export function warnOfUnknown(options: ServerOptions, own: string[]): void {
  const known = [...own, 'redis', 'onError'];
  for (const name of Object.keys(options).filter((name) => !known.includes(name))) {
    const detail = `The options are ${known.join(', ')}. Those of ioredis belong into redis.`;
    process.emitWarning(`kevy ignores the unknown option ${name}`, { code: 'KEVY_UNKNOWN_OPTION', detail });
  }
}

/** Returns the options of a connection that neither retries nor queues. */
export function settings(url: string, { redis = {} }: ServerOptions): RedisOptions {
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
    socketTimeout: undefined,
  };
}

export class Connection {
  cluster = false;
  /** The server has answered, if only with an error. */
  reached = false;
  readonly #redis: Redis;
  #cause?: Error;
  /** Ends a request whose server is silent. ioredis has its `socketTimeout` only from 5.4 on. */
  #silence?: NodeJS.Timeout;

  constructor(options: RedisOptions) {
    // A command only learns that the connection is closed. The cause comes as an event.
    this.#redis = new Redis({ ...options, replyMapping: 'legacy' }).on('error', (error) => (this.#cause ??= error));
    this.#redis.on('connect', () => this.#redis.stream.on('data', () => this.#silence?.refresh()));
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
    const reply = this.#redis.callBuffer('FEED.FOLLOW', ...args) as Promise<[Buffer, unknown[][], Buffer]>;
    const [position, events, status] = await this.#explained(reply, block);
    return { position: String(position), events: events.map(fields), status: String(status) as Status };
  }

  close(): void {
    this.#redis.disconnect();
  }

  async #explained<T>(reply: Promise<T>, block = 0): Promise<T> {
    this.#silence = setTimeout(() => {
      this.#cause ??= new Error(`timeout: the server has been silent for ${PATIENCE + block} ms`);
      this.close();
    }, PATIENCE + block);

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
    } finally {
      clearTimeout(this.#silence);
      this.#silence = undefined;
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

/**
 * Returns the pause before the next attempt to connect, after a server has last worked at this time. A
 * cache's readers go to the server meanwhile, so it is a small part of the outage. Its jitter keeps
 * clients from returning together.
 */
export function pauseSince(worked: number): number {
  return Math.min(Math.max((performance.now() - worked) / 20, 50), 1000) * (1 - Math.random() / 2);
}

/** Waits until the time is over or the signal is aborted. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  if (ms > 0) await delay(ms, undefined, { signal }).catch(() => {});
}
