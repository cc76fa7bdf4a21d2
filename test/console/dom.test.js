// What all lists of the page have in common.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { enter, open } from './setup.js';

test('a click counts although its list is drawn again meanwhile', async () => {
  const page = await open();
  await enter(page);
  await page.evaluate(async () => {
    const { button, el, fill } = await import('./dom.js');
    const list = document.body.appendChild(el('div'));
    Object.assign(list.style, { position: 'fixed', top: 0, zIndex: 1000 });
    const old = button('old button', () => { window.clicked = true; });
    old.addEventListener('mousedown', () => fill(list, button('new button')));
    fill(list, old);
  });

  await page.getByRole('button', { name: 'old button' }).click();
  await page.getByRole('button', { name: 'new button' }).waitFor();
  assert.equal(await page.evaluate(() => window.clicked), true);
});
