// The list of what has happened, for clients without names.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { as, enter, kill, open, password, picture, problems, read, send, server, start, tab } from './setup.js';

const sessions = Array.from({ length: 1500 }, (_, i) => `sess:${i}`);

test('the page opens with the accident', async () => {
  await send(['MSET', ...sessions.flatMap((key) => [key, 'x'])], ['SET', 'zip:1', 'x'.repeat(1e6), 'EX', '7300'], ['HSET', 'zip:2', 'a', 'b']);
  await sleep(1100);
  await send(['UNLINK', ...sessions]);
  const page = await open();
  await enter(page);
  await page.locator('#activity .unusual').first().getByText(/^127\.0\.0\.1:\d+$/).waitFor();
  await picture('activity', page);
  await page.getByRole('button', { name: 'Undo 1,500 UNLINK on sess:' }).click();
  await page.getByRole('dialog').getByText(/1,500 UNLINK by 127/).waitFor();
  await page.getByRole('button', { name: 'Undo in 1,500 keys' }).click();
  await page.getByRole('status').getByText('Undone in 1,500 keys.').waitFor();
  assert.equal(await read(0, 'GET sess:7'), 'x');
  await page.locator('#activity li', { hasText: 'undone' }).getByRole('button', { name: 'Revert…' }).click();
  await page.getByRole('dialog').getByText('1,500 keys change').waitFor();
  await page.keyboard.press('Escape');

  // The largest prefix is first.
  await tab(page, 'Keys');
  await page.locator('#found summary').first().getByText(/^2 keys, .*[KM]B$/).click();
  await page.locator('#found').getByText(/^string, .*[KM]B, TTL 2h/).waitFor();
  await picture('sizes', page);
  assert.deepEqual(problems, []);
});

test('beside a Redis, the preview has the command that writes into it', async (t) => {
  const port = String(server.port + 2); // a single server leaves it free
  const redis = spawn('redis-server', ['--bind', '127.0.0.1', '--port', port, '--save', '', '--requirepass', password,
    '--repl-diskless-sync-delay', '0'], { stdio: 'ignore' });
  t.after(() => kill({ process: redis }));
  const [follower] = await start(1, () => ['--replicaof', `127.0.0.1 ${port}`]);
  const page = await open({ viewport: { width: 390, height: 800 } }, follower);
  await enter(page);
  await page.locator('#health').getByText('Healthy').waitFor();

  // The page's first list must have the flush, because the next one comes late after a slow answer.
  const input = `SET a 1\nFLUSHALL\nMSET ${sessions.slice(0, 36).join(' ')}\nWAIT 1 30000\n`;
  const replies = execFileSync('redis-cli', ['-p', port, '-a', password, '--no-auth-warning'], { input, encoding: 'utf8' });
  assert.equal(replies, 'OK\nOK\nOK\n1\n', follower.log);
  await page.reload();
  await page.locator('header.top').getByText('Flushed at').waitFor()
    .catch(async () => assert.fail(['no flush is shown:', await page.innerText('body'), ...problems, follower.log].join('\n')));
  await page.getByRole('button', { name: 'Undo 1 FLUSHALL' }).click();
  assert.match(await page.locator('#write-to code').innerText(),
    new RegExp(`^kevy undo --addr ${follower.address} .* --command FLUSHALL .* --write-to redis://127.0.0.1:${port}$`));
  await picture('write-to', page);

  // sh must get the NUL of a Spring key, or the undo would delete the order too.
  const inRedis = (lines) => execFileSync('redis-cli', ['-p', port, '-a', password, '--no-auth-warning'], { input: lines, encoding: 'utf8' });
  const [user, order] = ['user', 'order'].map((name) => `"\\xac\\xed\\x00\\x05${name}:1"`);
  inRedis(`SADD ${user} a\nSADD ${order} a\nSADD ${user} b\nWAIT 1 30000\n`);
  await page.reload();
  await page.locator('#activity summary').click();
  await page.getByRole('button', { name: /^Undo 2 SADD/ }).click();
  const line = await page.locator('#write-to code').innerText();
  assert.match(line, /--hex-keys .* --prefix aced0005757365723a /);
  execFileSync('sh', ['-c', `kevy() { "$KEVY" "$@"; }; ${line} --yes`], { env: { ...process.env, PASSWORD: password, REDISCLI_AUTH: password } });
  assert.equal(inRedis(`EXISTS ${user}\nEXISTS ${order}\n`), '0\n1\n');

  await kill({ process: redis });
  await page.reload();
  await page.locator('#recording').getByText(/^kevy is not recording/).waitFor();
});

test('a plan names what it leaves of a transaction', async () => {
  await send(['MULTI'], ['SET', 'debit:1', '5'], ['SET', 'credit:1', '5'], ['EXEC']);
  const page = await open();
  await enter(page);
  await page.locator('#activity li').first().waitFor({ state: 'attached' });
  await page.evaluate(async () => (await import('./undo.js')).undoWriter({ user: 'default', client: '' }, { from: Date.now() - 3e6 }, 'debit:'));
  await page.getByRole('button', { name: 'Include it…' }).click();
  await page.getByRole('button', { name: 'Undo in 2 keys' }).waitFor();
});

test('a writer keeps its colour after a reload', async () => {
  await as('quiet', 'SET a 1');
  const page = await open();
  await enter(page);
  const colour = () => page.locator('#writers .name', { hasText: 'quiet' }).locator('.swatch').getAttribute('class');
  const before = await colour();
  await as('busy', 'SET a 2', 'SET a 3');
  await page.reload();
  assert.equal(await colour(), before);
});

test('a command for a problem has TLS and the user', async () => {
  const page = await open();
  const lines = await page.evaluate(async () => {
    const { withLogin } = await import('./shell.js');
    const info = new Map([['listener0', 'name=tcp,port=1'], ['listener2', 'name=tls,port=2']]);
    return [withLogin('--addr a:1', info, ''), withLogin('--addr a:2', info, 'ada')];
  });
  assert.deepEqual(lines, ['--addr a:1', '--addr rediss://a:2 --login-user ada --password "${PASSWORD:?}"']);
});
