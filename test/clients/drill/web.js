'use strict';
// The web application of the drill: sessions, a rate limiter, locks, and a stream with a consumer group.
// No connection has a name. It runs until it is killed.
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { RateLimiterRedis } = require('rate-limiter-flexible');
const { createClient } = require('redis');
const Redlock = require('redlock');

const url = `redis://${process.env.KEVY_ADDR}`;
const hour = 3_600_000;

// every runs a step again and again. An accident may make a step fail.
async function every(ms, step) {
  for (let n = 0; ; n++) {
    await step(n).catch(() => {});
    await sleep(ms);
  }
}

async function main() {
  const { RedisStore } = await import('connect-redis'); // it is only an ES module
  const sessions = new RedisStore({ client: await createClient({ url }).connect() });
  every(100, async (n) => {
    await sessions.set(`visitor-${n}`, { cookie: {}, user: n });
    await sessions.touch(`visitor-${n - 5}`, { cookie: {} });
    await sessions.destroy(`visitor-${n - 10}`);
  });

  // All windows begin together. Twenty of them would be a burst, until the log is long enough to show the habit.
  const limiter = new RateLimiterRedis({ storeClient: new Redis(url), points: 100, duration: 5 });
  every(50, (n) => limiter.consume(`user-${n % 15}`));

  const locks = new Redlock([new Redis(url)]);
  every(100, async (n) => (await locks.lock(`lock:${n}`, hour)).unlock());

  const stream = new Redis(url);
  every(100, async (n) => {
    await stream.xgroup('CREATE', 'events', 'mail', '0', 'MKSTREAM').catch(() => {}); // mostly it exists
    await stream.xadd('events', '*', 'n', n);
    const [[, entries]] = await stream.xreadgroup('GROUP', 'mail', 'worker', 'STREAMS', 'events', '>');
    await stream.xack('events', 'mail', ...entries.map(([id]) => id));
  });
}

main();
