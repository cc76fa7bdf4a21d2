// What a new user sees first, on a server without accidents.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { as, enter, open, picture, tab } from './setup.js';

let page;

test('without an unusual row, the usual ones are shown', async () => {
  await as('pricing', 'SET price:1 0');
  page = await open({ viewport: { width: 1200, height: 300 } });
  await enter(page);
  await page.locator('#activity').getByText('Found no flush').waitFor();
  assert.ok(await page.locator('#activity').getByText('pricing wrote once to price:').isVisible());
});

test('a click on a tab does not scroll the header away', async () => {
  for (const name of ['Keys', 'History', 'Server']) {
    await tab(page, name);
    await page.locator('nav [aria-current]', { hasText: name }).waitFor();
    assert.equal(await page.evaluate(() => scrollY), 0, name);
  }
});

test('a short history is not given in hours', async () => {
  await page.getByText(/^(Less than a minute|\d+m) kept\./).waitFor();
});

test('on a logarithmic scale, no writer shrinks beside another one', async () => {
  const [apart, together] = await page.evaluate(async () => {
    const { drawAbreast } = await import('./chart.js');
    const heights = (...counts) => drawAbreast(counts.map((n) => [n, null]), 0, 7, Math.log1p).map((bar) => bar.getAttribute('height'));
    return [[39, 46, 5000].flatMap((n) => heights(n)), heights(39, 46, 5000)];
  });
  assert.deepEqual(together, apart);
});

test('a bad deploy on two prefixes, after a good first load', async () => {
  const save = (n, price) => Array.from({ length: n }, (_, i) => [`HSET product:${i} price ${price}`, `SET offer:${i} ${price}`]).flat();
  await as('catalog', ...save(500, 450));
  await sleep(3000);
  await as('pricing-v42', ...save(300, 0));
  await page.setViewportSize({ width: 1366, height: 850 });
  await tab(page, 'History');
  await page.reload();
  await page.locator('#activity').getByText(/^catalog wrote 1,000 times to (product|offer):\* and (product|offer):\*/).waitFor();
  await picture('two-prefixes', page);

  await page.evaluate(async () => (await import('./undo.js')).undoWriter({ user: 'default', client: 'pricing-v42' }, { from: Date.now() - 3e6 }, ''));
  await page.getByRole('button', { name: 'Undo in 600 keys' }).waitFor();
  await picture('two-prefixes-undo', page);
  const preview = await page.locator('#preview').innerText();
  assert.match(preview, /offer:\d.*product:\d/s);
  assert.doesNotMatch(preview, /leaves some or all/);

  await page.locator('#preview').evaluate((long) => { long.style.height = '2000px'; });
  const choice = await page.getByLabel('Overwrite it').boundingBox();
  assert.ok(choice.y > 0 && choice.y + choice.height < 850, `the choice is at ${choice.y}`);
});
