// test/e2e/cache starts the servers, and passes their URLs in the environment.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import Redis from 'ioredis';
import { Cache, follow, followBuffer } from 'kevy';

const { URL, TLS_URL, CA_FILE, CLUSTER_URL, REFUSALS } = process.env;
const db = new Redis(URL);
after(() => db.disconnect());
const read = (key) => db.get(key);

async function open(t, url = URL, options = {}) {
  const cache = await Cache.connect(url, { prefix: 'user:', maxStalenessMs: 30_000, ...options });
  t.after(() => cache.close());
  return cache;
}

test('a wrong setup fails at once', async (t) => {
  for (const [url, cause] of Object.entries(JSON.parse(REFUSALS))) {
    await assert.rejects(open(t, url), new RegExp(cause, 'i'));
    await assert.rejects(follow(url, { prefix: 'user:' }).next(), new RegExp(cause, 'i'));
  }
  await assert.rejects(open(t, URL, { prefix: 'user:*' }), /use 'user:'/);
  await assert.rejects(open(t, URL, { maxStalenessMs: 1 }), /maxStalenessMs/);
  await assert.rejects(Cache.connect(URL), /no prefix/);
  await assert.rejects(follow(CLUSTER_URL).next(), /relay/);
});

test('a write invalidates, over TLS', async (t) => {
  const cache = await open(t, TLS_URL, { redis: { tls: { ca: readFileSync(CA_FILE) } } });
  const key = 'user:é\ud800';
  assert.equal(await cache.get(key, read), null);
  assert.equal(await cache.get(key, assert.fail), null);
  await db.set(key, 'Ada');
  while (cache.stats().invalidations === 0) await sleep(5);
  assert.equal(await cache.get(key, read), 'Ada');
});

test('misses share a load, and its error is not cached', async (t) => {
  const cache = await open(t, CLUSTER_URL);
  const load = t.mock.fn(() => Promise.reject(new Error('no')));
  await Promise.all([1, 2].map(() => assert.rejects(cache.get('user:a', load), /no/)));
  assert.equal(load.mock.callCount(), 1);
  assert.equal(await cache.get('user:a', () => 1), 1);
});

test('a cache has bounds', async (t) => {
  const cache = await open(t, URL, { maxEntries: 2 });
  for (const id of 'abc') await cache.get(`user:${id}`, read);
  assert.equal(cache.stats().entries, 2);
  await assert.rejects(cache.get('order:1', read), /order:1/);
  await cache.close();
  await assert.rejects(cache.get('user:a', read), /closed/);
});

test('follow continues after a lost connection, and from a position', async () => {
  const stop = new AbortController();
  const feed = follow(URL, { prefix: 'job:', signal: stop.signal });
  const { position } = (await feed.next()).value;
  await db.call('CLIENT', 'KILL', 'TYPE', 'normal');
  await db.incr('job:1');
  assert.deepEqual((await feed.next()).value.events, [{ op: 'change', key: 'job:1', cmd: ['SET', 'job:1', '1'] }]);
  setTimeout(() => stop.abort(), 20);
  assert.ok((await feed.next()).done);

  const again = followBuffer(URL, { position, flags: ['KEYSONLY'] });
  assert.deepEqual((await again.next()).value.events, [{ op: 'change', key: Buffer.from('job:1') }]);
  await again.return();
});
