// The judge in test/e2e/cache tests the guarantee under faults.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cache, follow, followBuffer } from '../dist/index.js';
import { folder, freePort, serve, until } from './server.mjs';

async function open(t, url, options = {}) {
  const cache = await Cache.connect(url, { prefix: 'user:', maxStalenessMs: 600_000, ...options });
  t.after(() => cache.close());
  return cache;
}

async function checkRefusal(t, url, cause) {
  for (const startOffline of [false, true]) await assert.rejects(open(t, url, { startOffline }), cause);
  await assert.rejects(follow(url, { prefix: 'user:' }).next(), cause);
}

async function checkInvalidation(db, cache, key = 'user:1') {
  const read = (key) => db.get(key);
  await until(() => cache.stats().live);
  assert.equal(await cache.get(key, read), null);
  assert.equal(await cache.get(key, assert.fail), null);
  await db.set(key, 'Ada');
  await until(() => cache.stats().invalidations);
  assert.equal(await cache.get(key, read), 'Ada');
}

test('a wrong setup fails at once', async (t) => {
  const { url, port, db } = await serve(t);
  await assert.rejects(open(t, url, { prefix: 'user:*' }), /use 'user:'/);
  await assert.rejects(Cache.connect(url), /no prefix/);
  for (const name of ['maxEntries', 'maxStalenessMs', 'maxAgeMs', 'maxBytes']) {
    await assert.rejects(open(t, url, { [name]: 0 }), new RegExp(name));
  }

  await db.call('ACL', 'SETUSER', 'other', 'on', '>pass', '~order:*', '+feed.follow');
  await checkRefusal(t, `redis://other:wrong@127.0.0.1:${port}`, /password/);
  await checkRefusal(t, `redis://other:pass@127.0.0.1:${port}`, /permissions/);
  await checkRefusal(t, `${url}/9999`, /out of range/);
  await db.config('SET', 'requirepass', 'secret');
  await checkRefusal(t, url, /auth/i);
});

test('a Redis is refused', { skip: !!spawnSync('redis-server', ['--version']).error }, async (t) => {
  await checkRefusal(t, (await serve(t, [], ['redis-server'])).url, /not kevy/);
});

test('a silent server times out', async (t) => {
  const silent = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  t.after(() => silent.close());
  await once(silent, 'listening');
  const address = `127.0.0.1:${silent.address().port}`;
  await Promise.all(['', ':secret@'].map((login) => assert.rejects(open(t, `redis://${login}${address}`), /timeout/i)));
});

test('an unknown option gets a warning', async (t) => {
  const { url } = await serve(t);
  const warn = t.mock.method(process, 'emitWarning', () => {});
  await open(t, url, { db: 4 });
  const feed = follow(url, { postion: '$' });
  await feed.next();
  await feed.return();
  assert.deepEqual(warn.mock.calls.map((call) => call.arguments[0].split(' ').at(-1)), ['db', 'postion']);
});

test('a write invalidates, over TLS', async (t) => {
  const [cert, key, port] = [join(folder, 'cert'), join(folder, 'key'), `${await freePort()}`];
  const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=kevy -addext subjectAltName=IP:127.0.0.1';
  execFileSync('openssl', [...request.split(' '), '-out', cert, '-keyout', key], { stdio: 'ignore' });
  const { db } = await serve(t, ['--tls-port', port, '--tls-cert-file', cert, '--tls-key-file', key, '--tls-auth-clients', 'no']);
  await db.call('ACL', 'SETUSER', 'cache', 'on', '>p@ss', '~user:*', '+feed.follow', '+select');
  await db.select(3);

  const url = `rediss://cache:p%40ss@127.0.0.1:${port}/3`;
  await checkRefusal(t, url, /certificate/);
  await checkInvalidation(db, await open(t, url, { redis: { tls: { ca: readFileSync(cert) } } }), 'user:é\ud800');
});

test('a cluster has a cache, and no follow', async (t) => {
  const { url, db } = await serve(t, ['--cluster-enabled', 'yes']);
  await checkInvalidation(db, await open(t, url));
  await assert.rejects(follow(url).next(), /relay/);
});

test('a cache starts offline, and outlives an onError that throws', async (t) => {
  const { url, db, start, stop } = await serve(t);
  await stop();
  await assert.rejects(open(t, url), /refused/i);
  await assert.rejects(follow(url).next(), /refused/i);

  const warn = t.mock.method(process, 'emitWarning', () => {});
  const cache = await open(t, url, { startOffline: true, onError: () => assert.fail('a bug') });
  assert.equal(await cache.get('user:1', () => 1), 1);
  await until(() => warn.mock.callCount() > 1);
  await start();
  await checkInvalidation(db, cache);
});

test('those who wait for a load share its error, or after a timeout a second load', async (t) => {
  const cache = await open(t, (await serve(t)).url);
  const timeout = new Error('Command timed out');
  for (const [failures, loads, outcomes] of [
    [[new Error('no')], 1, ['no', 'no', 'no', 'no']],
    [[{ message: '404' }], 1, ['404', '404', '404', '404']],
    [[timeout], 2, ['Command timed out', 'value', 'value', 'value']],
    [[new Error('wrapped', { cause: timeout })], 2, ['wrapped', 'value', 'value', 'value']],
    [[new AggregateError([timeout], 'all')], 2, ['all', 'value', 'value', 'value']],
    [[timeout, new Error('no')], 2, ['Command timed out', 'no', 'no', 'no']],
    [[timeout, timeout], 4, ['Command timed out', 'Command timed out', 'value', 'value']],
  ]) {
    const load = t.mock.fn(async () => (failures.length > 0 ? Promise.reject(failures.shift()) : 'value'));
    const reads = outcomes.map(() => cache.get('user:a', load).catch((error) => error.message));
    assert.deepEqual(await Promise.all(reads), outcomes);
    assert.equal(load.mock.callCount(), loads);
    cache.invalidate('user:a');
  }
});

test('a load that hangs blocks no later read, and still stores its value', async (t) => {
  const cache = await open(t, (await serve(t)).url, { maxStalenessMs: 200 });
  let end, slow;

  // A load that began as a bypass would not be shared anyway.
  await until(() => {
    slow = cache.get('user:a', () => new Promise((resolve) => (end = resolve)));
    return cache.stats().misses;
  });
  await sleep(210);
  const later = cache.get('user:a', () => Promise.reject(new Error('its own load')));
  setTimeout(() => end('slow'));
  await assert.rejects(later, /its own load/);
  assert.equal(await slow, 'slow');
  assert.equal(cache.stats().entries, 1);
});

test('many keys take one load', async (t) => {
  const { url, db } = await serve(t);
  await db.mset('user:a', 1, 'user:b', 2);
  const cache = await open(t, url);
  const load = t.mock.fn((keys) => (cache.invalidate('user:c'), db.mget(keys)));
  const single = cache.get('user:a', (key) => db.get(key));
  for (const _ of [1, 2]) {
    assert.deepEqual(await cache.getMany(['user:b', 'user:a', 'user:c', 'user:b'], load), ['2', '1', null, '2']);
  }
  assert.equal(await single, '1');
  assert.deepEqual(load.mock.calls.map((call) => call.arguments[0]), [['user:b', 'user:c'], ['user:c']]);
  await assert.rejects(cache.getMany(['user:x', 'user:y'], () => [1]), /each of its 2 keys/);
});

test('a cache has bounds', async (t) => {
  const { url } = await serve(t);
  const cache = await open(t, url, { maxEntries: 3, maxBytes: 100 });
  const steps = { a: [4, 1, 10], b: [4, 2, 20], c: [4, 3, 30], d: [4, 3, 30], e: [84, 2, 100], f: [95, 2, 100] };
  for (const [id, [size, ...want]] of Object.entries(steps)) {
    await cache.get(`user:${id}`, () => Buffer.alloc(size));
    assert.deepEqual([cache.stats().entries, cache.stats().bytes], want);
  }
  await assert.rejects(cache.get('user:g', () => ({})), /sizeOf/);
  await cache.get('user:h', () => cache.clear());
  assert.deepEqual([cache.stats().entries, cache.stats().bytes, cache.stats().live], [0, 0, true]);

  const own = await open(t, url, { maxBytes: 100, sizeOf: (value) => value.size });
  await own.get('user:a', () => ({ size: 60 }));
  assert.equal(own.stats().bytes, 66);

  await assert.rejects(cache.get('order:1', assert.fail), /order:1/);
  await cache.close();
  await assert.rejects(cache.get('user:a', assert.fail), /closed/);
});

test('entries end at their age', async (t) => {
  const cache = await open(t, (await serve(t)).url, { maxAgeMs: 50 });
  await cache.get('user:a', () => 'old');
  await sleep(60);
  assert.equal(await cache.get('user:a', () => 'new'), 'new');
});

test('follow continues after a lost connection, and from a position', async (t) => {
  const { url, db } = await serve(t);
  const stop = new AbortController();
  const feed = follow(url, { prefix: 'job:', signal: stop.signal });
  const { position } = (await feed.next()).value;
  await db.call('CLIENT', 'KILL', 'TYPE', 'normal');
  await db.incr('job:1');
  assert.deepEqual((await feed.next()).value.events, [{ op: 'change', key: 'job:1', cmd: ['SET', 'job:1', '1'] }]);
  setTimeout(() => stop.abort(), 20);
  assert.ok((await feed.next()).done);

  const again = followBuffer(url, { position, flags: ['KEYSONLY'] });
  assert.deepEqual((await again.next()).value.events, [{ op: 'change', key: Buffer.from('job:1') }]);
  await again.return();
});
