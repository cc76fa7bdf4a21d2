// Servers for the tests. TESTKIT_KEVY names their binary; without it, Go builds one from this repository.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import Redis from 'ioredis';

export const folder = mkdtempSync(join(tmpdir(), 'kevy-'));
process.on('exit', () => rmSync(folder, { recursive: true }));

const kevy = process.env.TESTKIT_KEVY || join(folder, 'kevy');
if (!process.env.TESTKIT_KEVY) {
  execFileSync('go', ['build', '-o', kevy, './cmd/kevy'], { cwd: new URL('../../..', import.meta.url) });
}

/** @param {() => unknown} condition */
export async function until(condition) {
  for (const end = performance.now() + 60_000; !(await condition()); await sleep(5)) {
    assert.ok(performance.now() < end, `still waiting for ${condition}`);
  }
}

export async function freePort() {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address();
  await once(listener.close(), 'close');
  return port;
}

/**
 * Starts a server, which ends with the test.
 * @param {import('node:test').TestContext} t
 * @param {string[]} flags
 */
export async function serve(t, flags = [], [program, ...verb] = [kevy, 'serve']) {
  const port = await freePort();
  const args = [...verb, ...flags, '--bind', '127.0.0.1', '--port', `${port}`, '--dir', mkdtempSync(join(folder, 'data'))];
  const url = `redis://127.0.0.1:${port}`;
  const db = new Redis(url, { lazyConnect: true, retryStrategy: () => 10, maxRetriesPerRequest: 0 }).on('error', () => {});
  let child, ended;

  async function start() {
    child = spawn(program, args, { stdio: 'ignore' });
    ended = once(child, 'exit');
    await until(() => db.ping().catch(() => assert.equal(child.exitCode, null, 'the server has ended')));
  }
  async function stop() {
    child.kill();
    await ended;
  }

  t.after(() => (db.disconnect(), stop()));
  await start();
  return { url, port, db, start, stop };
}
