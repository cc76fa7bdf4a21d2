// Accidents, undone with only the console. No good write may be lost.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { as, enter, login, moment, open, picture, problems, read, sendTo, start, tab } from './setup.js';

let page;

const press = (name, within = page) => within.getByRole('button', { name, exact: true }).click();
const each = (n, command) => Array.from({ length: n }, (_, i) => command(i));
const afresh = () => page.goto(new URL('/', page.url()).href); // a reload keeps the view
const done = (text) => page.getByRole('status').getByText(text).waitFor();

test('a bad deploy among good writes', async () => {
  await as('signup', ...each(12, (i) => `HSET user:${i} plan free city Oslo`), 'SELECT 1', 'SET price:tea 4', 'SADD sale tea');
  await moment();
  await as('pricing-v42', ...each(12, (i) => `HSET user:${i} plan pro`), 'SELECT 1', 'SET price:tea 0', 'DEL sale');
  await as('web', 'HSET user:1 city Lima', 'HSET user:2 plan team', 'HSET user:12 plan free', 'SELECT 1', 'SET cart:1 tea');
  page = await open();
  await enter(page);

  // The filter shows what the deploy did.
  await press('Show only pricing-v42');
  await page.locator('#changes').getByRole('row', { name: 'user:0 0 plan: free → pro' }).waitFor();
  await tab(page, 'Keys');
  await page.locator('#feed').getByText('HSET user:11 plan pro').waitFor();
  await page.locator('#live-state').getByText('The newest 12,').waitFor();
  await tab(page, 'History');
  await page.locator('#plot-text').getByText('14 writes').waitFor();
  await picture('filter', page, true);

  await press('Undo what pricing-v42 did…');
  const preview = page.getByRole('dialog');
  await preview.getByRole('row', { name: 'user:1 0 plan: pro → free' }).waitFor();
  await preview.locator('.conflicts').getByRole('row', { name: 'user:2 0 plan: free → team' }).waitFor();
  await picture('undo-client', page);
  assert.equal(await read(0, 'HGET user:0 plan'), 'pro');

  // The undo does what its preview has shown, and no more.
  await as('pricing-v42', 'SET rolled-back yes');
  await press('Undo in 13 keys');
  await done('Undone in 13 keys. 1 conflict stays.');
  assert.equal(await read(0, ...each(13, (i) => `HGET user:${i} plan`)), each(13, (i) => (i === 2 ? 'team' : 'free')).join(' '));
  assert.equal(await read(0, 'HGET user:1 city', 'GET rolled-back'), 'Lima yes');
  assert.equal(await read(1, 'MGET price:tea cart:1', 'SMEMBERS sale'), '4 tea tea');
  await press('Only pricing-v42 ✕');
});

test('one change, and the undo of its undo', async () => {
  await as('support', 'MULTI', 'HSET user:1 plan gold', 'HSET user:10 plan gold', 'EXEC');
  await moment();
  await as('web', 'HSET user:1 city Rome');
  await tab(page, 'Keys');
  await page.locator('#feed').getByRole('button', { name: 'HSET user:1 city Rome' }).click();
  await press('Undo this change…', page.locator('#versions li', { hasText: 'plan gold' }));
  await page.locator('#preview').getByText('plan: gold → free').waitFor();
  await picture('undo-change', page);
  await press('Undo in 1 key');
  await page.locator('#key-value').getByRole('row', { name: 'plan free' }).waitFor();
  assert.equal(await read(0, 'HMGET user:1 plan city', 'HGET user:10 plan'), 'free Rome gold');

  await page.keyboard.press('Escape');
  await press('Undo this…');
  await press('Undo in 1 key');
  await page.locator('#confirm').waitFor({ state: 'hidden' });
  assert.equal(await read(0, 'HMGET user:1 plan city'), 'gold Rome');

  // A change that an undo has made is selected by that undo's ID.
  await page.locator('#feed').getByRole('button', { name: 'HSET user:1 city Rome' }).click();
  await press('Undo this change…', page.locator('#versions li', { hasText: 'undo by' }).filter({ hasText: 'plan gold' }));
  await page.locator('#preview').getByText('plan: gold → free').waitFor();
  await press('Cancel');
  await page.keyboard.press('Escape');
});

test('a FLUSHALL of three databases', async () => {
  await as('jobs', 'SELECT 2', ...each(300, (i) => `SET job:${i} waiting EX 3600`), 'RPUSH queue a b');
  await moment();
  await as('cleanup', 'FLUSHALL');
  await as('web', 'SET session:1 new', 'SELECT 1', 'SET cart:1 coffee');
  await afresh();

  // Database 2 has no keys, and its history is there.
  await page.locator('#database').selectOption({ label: '2 (0 keys)' });
  const row = page.locator('#events li', { hasText: 'FLUSHALL by cleanup' });
  await press('Show what it deleted', row);
  await page.getByRole('heading', { name: '301 keys differ in database 2' }).waitFor();
  await picture('flushall', page, true);

  await press('Undo the FLUSHALL…', row);
  assert.ok(await page.getByLabel('Merge', { exact: true }).isChecked());
  await page.getByLabel('Keep the later change').check();
  await page.locator('.conflicts').getByRole('row', { name: 'cart:1 1 tea → coffee' }).waitFor();
  await picture('undo-flushall', page);
  await press('Undo in 317 keys');
  await done('Undone in 317 keys. 1 conflict stays.');
  assert.equal(await read(0, 'DBSIZE', 'GET session:1', 'HGET user:2 plan'), ':15 new team');
  assert.equal(await read(1, 'DBSIZE', 'MGET cart:1 price:tea'), ':3 coffee 4');
  assert.equal(await read(2, 'DBSIZE', 'LRANGE queue 0 -1', 'PERSIST job:299'), ':301 a b :1');
  await tab(page, 'Keys');
  await page.locator('#found').getByText('job: 300 keys').waitFor();
});

test('a FLUSHDB, from the live changes', async () => {
  await as('cron', 'SELECT 2', 'FLUSHDB');
  await press('Undo…', page.locator('#feed li', { hasText: 'FLUSHDB' }));
  await press('Undo in 301 keys');
  await done('Undone in 301 keys.');
  assert.equal(await read(2, 'DBSIZE'), ':301');
});

test('a few bad writes within a bulk load', async () => {
  const load = (name) => as('import', ...each(30000, (i) => `SET item:${name}${i} x`));
  await load('a');
  await as('typo', 'HSET user:3 city Olso');
  await load('b');
  await afresh();
  await page.locator('#plot-text').getByText(/^About .* on a logarithmic scale/).waitFor();
  await tab(page, 'Keys');
  await page.locator('#found').getByText(/item: at least/).waitFor();
  await tab(page, 'History');
  await picture('bulk', page, true);

  await press('Count every write');
  await page.getByRole('row', { name: /^import 60,000 / }).waitFor();
  await press(/^List \d+ writers/);
  await press('Undo what typo did');
  await press('Undo in 1 key');
  await done('Undone in 1 key.');
  assert.equal(await read(0, 'HGET user:3 city', 'DBSIZE'), 'Oslo :60015');
});

test('a restore of more keys than its preview lists', async () => {
  await page.locator('#compare-prefix').fill('item:a1');
  await press('Compare');
  await page.getByRole('heading', { name: 'More than 2,000 keys differ' }).waitFor();
  await press(/^Restore the state of/);
  await page.getByRole('heading', { name: '11,111 keys change' }).waitFor();
  await page.getByText('The list has the first 10,000.').waitFor();
  await press('Restore 11,111 keys');
  await done('11,111 keys restored.');
  assert.equal(await read(0, 'MGET item:a1 item:a2'), 'nil x');
});

test('a merge, and an overwrite of what stays', async () => {
  const odd = '<img/src=x>:ids';
  await as('app', 'RPUSH mail:queue a b', `SET ${odd} 7`, 'SET mail:from Ada', 'SET mail:to Bob', ...each(25, (i) => `SET n:${i} 5`));
  await moment();
  await as('w*', 'DEL mail:queue', `DEL ${odd}`, 'SET mail:from Eve', 'DEL mail:to', ...each(25, (i) => `INCRBY n:${i} 100`));
  await as('web', 'RPUSH mail:queue c', `INCR ${odd}`, 'APPEND mail:note x', ...each(25, (i) => `INCR n:${i}`));
  await as('web', 'HSET mail:to name Bob');
  await afresh();
  await page.locator('#writers table').waitFor();
  await page.locator('#from').fill('-1h');
  await press('Compare');
  await page.getByText('who wrote then').waitFor();
  await press(/^List \d+ writers/);
  await press('Undo what w* did');

  // The plan counts by prefix, and shows what a merge would give. The name is no pattern.
  const preview = page.locator('#preview');
  await preview.getByText('n: 25 conflicts').waitFor();
  await preview.getByRole('row', { name: `${odd} 0 7 → 1 A merge gives 8` }).first().waitFor();
  await preview.getByRole('heading', { name: '1 collision' }).waitFor();
  await preview.getByText('Selected:').first().waitFor();
  await picture('undo-conflicts', page);
  await page.getByLabel(/^List up to/).check();
  await preview.getByRole('row', { name: 'n:9 0 5 → 106 A merge gives 6' }).waitFor();
  await press('Preview the merge');
  await preview.getByRole('row', { name: 'n:9 0 106 → 6' }).waitFor();
  await page.getByLabel('Keep the later change').check();
  await press('Undo in 1 key');

  // Each result leads to the next step.
  await done('Undone in 1 key. 28 conflicts stay.');
  await press('Merge…');
  await press('Undo in 27 keys');
  await done('Undone in 27 keys. 1 conflict stays.');
  assert.equal(await read(0, 'LRANGE mail:queue 0 -1', `MGET ${odd} n:0 mail:from mail:note`), 'a b c 8 6 Ada x');
  await press('Show the conflicts…');
  await page.getByLabel('Overwrite it').check();
  await press('Undo in 1 key');
  await page.locator('#confirm').waitFor({ state: 'hidden' });
  assert.equal(await read(0, 'MGET mail:to n:0'), 'Bob 6');
  assert.equal(await page.locator('img').count(), 0);
});

test('a user with some keys and one database', async () => {
  await as('admin', 'ACL SETUSER shop on >pw ~cart:* +@all -select', 'SET cart:9 tea');
  await as('checkout', 'SET cart:9 wrong');
  const shop = await open();
  await shop.getByLabel('User', { exact: true }).fill('shop');
  await login(shop, 'pw');
  await shop.locator('#from').fill('-1h');
  await shop.locator('#compare-prefix').fill('cart:');
  await press('Compare', shop);
  await press('Undo what checkout did', shop);
  await shop.getByText('this covers only database 0').waitFor();
  assert.equal(await shop.locator('#writers').getByText('import').count(), 0);
  await press('Undo in 1 key', shop);
  await shop.getByRole('status').getByText('Undone in 1 key.').waitFor();
  assert.equal(await read(0, 'GET cart:9'), 'tea');

  // A database that the user may not select shows an error, and not the keys of database 0.
  await tab(shop, 'Keys');
  await shop.locator('#database').selectOption('1');
  await shop.locator('#found').getByText(/NOPERM.*select/).waitFor();
  assert.deepEqual(problems, []);
});

test('a long value, deleted by a client without a name', async () => {
  await read(5, `SET long ${'x'.repeat(3000)}`);
  await moment();
  await read(5, 'FLUSHDB');
  const own = await open();
  await enter(own);
  await press(/^List \d+ writers/, own);
  await own.locator('#writers').getByText('127.0.0.1').first().waitFor();
  await press('Undo the FLUSHDB…', own.locator('#events li', { hasText: 'FLUSHDB of database 5' }));
  await own.locator('#preview').getByText('(3,000 bytes)').waitFor();
});

test('the accident of the tour: the deploy has sold one, and a sale has saved its bad price again', async () => {
  const tour = readFileSync(new URL('../../docs/guides/tour.md', import.meta.url), 'utf8');
  const [good, bad, sale] = [...tour.matchAll(/SET product:1 '(.*?)'/g)].map(([, json]) => `SET product:1 ${json}`);
  const [tourServer] = await start(1);
  for (const [name, command] of [['catalog', good], ['pricing-v42', bad], ['shop', sale]]) {
    await sendTo(tourServer, ['CLIENT', 'SETNAME', name], command.split(' '));
    await moment();
  }
  const own = await open({}, tourServer);
  await enter(own);
  await tab(own, 'Keys');
  await own.locator('#feed').getByRole('button', { name: /product:1/ }).first().click();
  const culprit = own.locator('#versions li', { hasText: 'price: 450 → 0' });
  await culprit.getByText('pricing-v42').waitFor();
  await own.locator('#versions').getByText('stock: 9 → 8').waitFor();
  await picture('key-fields', own);

  await press('Undo this change…', culprit);
  await press('Preview the repair by field', own);
  await own.locator('#preview').getByText('price: 0 → 450').waitFor();
  await own.getByRole('checkbox', { name: '.price' }).click();
  await own.locator('#preview .doubts').waitFor({ state: 'detached' });
  await picture('undo-fields', own);
  await press('Undo in 1 key', own);
  await own.locator('#versions').getByText('price: 0 → 450').waitFor();
  assert.match(await sendTo(tourServer, ['GET', 'product:1']), /{"title":"Tea","price":450,"stock":8}/);
  assert.deepEqual(problems, []);
});

test('a path with markup, whose good value is older than the log', async () => {
  const [oldServer] = await start(1);
  const object = (n, stock) => JSON.stringify({ '<img src=x>."a"': n, stock });
  await sendTo(oldServer, ['SET', 'product:1', object(450, 10)]);
  await moment();
  await sendTo(oldServer, ['PAST.FORGET', 'BEFORE', 'latest']);
  await moment();
  await sendTo(oldServer, ['CLIENT', 'SETNAME', 'pricing-v42'], ['SET', 'product:1', object(0, 9)]);
  await moment();
  const own = await open({}, oldServer);
  await enter(own);
  await tab(own, 'Keys');
  await sendTo(oldServer, ['EXPIRE', 'product:1', '9999']); // the live changes begin after the erasure
  await own.locator('#feed').getByRole('button', { name: /product:1/ }).first().click();
  await press('Undo this change…', own.locator('#versions li', { hasText: '450 → 0' }));

  await own.locator('#paths label', { hasText: '."<img src=x>.\\"a\\""' }).click();
  await own.locator('#preview').getByText('stock: 9 → 10').waitFor({ state: 'detached' });
  assert.equal(await own.locator('#preview img').count(), 0);
  await press('Undo in 1 key', own);
  await own.locator('#versions').getByText('0 → 450').waitFor();
  assert.ok((await sendTo(oldServer, ['GET', 'product:1'])).includes(object(450, 9)));
  assert.deepEqual(problems, []);
});

// fullAfterFlush returns a console and its server, which has 6 MB of a cache after a FLUSHALL of 3 MB.
async function fullAfterFlush() {
  const [full] = await start(1, () => ['--maxmemory', '100mb', '--maxmemory-policy', 'volatile-lru']);
  const value = 'v'.repeat(10000);
  await sendTo(full, ...each(300, (i) => ['SET', `item:${i}`, value]));
  await moment();
  await sendTo(full, ['FLUSHALL']);
  await moment();
  for (let n = 0; n < 30; n++) await sendTo(full, ...each(20, (i) => ['SET', `page:${n}:${i}`, value, 'EX', '9000']));
  const own = await open({}, full);
  await enter(own);
  return [own, full];
}

// evictAsAdvised presses a button that is refused, and again with the option that the refusal names.
async function evictAsAdvised(own, full, label, result) {
  // The limit comes last, because the buffers of the page's requests would evict keys, and so leave room.
  await own.getByRole('button', { name: label }).waitFor();
  await sendTo(full, ['CONFIG', 'SET', 'maxmemory', '8mb']);
  await press(label, own);
  await own.locator('#preview').getByText('Add EVICT').waitFor();
  await own.getByLabel('Evict keys if memory is full').check();
  await own.locator('#preview').getByText(/about \d+ keys with .* will be evicted/).waitFor();
  await press(label, own);
  await own.getByRole('status').getByText(result).waitFor();
  assert.deepEqual(problems, []);
}

test('an undo on a full server', async () => {
  const [own, full] = await fullAfterFlush();
  await press('Undo the FLUSHALL…', own);
  await evictAsAdvised(own, full, 'Undo in 300 keys', /Undone in 300 keys\. \d+ keys were evicted\./);
});

test('a restore on a full server', async () => {
  const [own, full] = await fullAfterFlush();
  await press('Show what it deleted', own);
  await press('Restore the state before the FLUSHALL…', own);
  await evictAsAdvised(own, full, 'Restore 300 keys', /300 keys restored\. \d+ keys were evicted\./);
});
