// The name of a key, as a button that opens the key.
import { el } from './dom.js';
import { show } from './text.js';
import { choose } from './view.js';

export const keyTitle = (key) => show(key, 80) || '(empty name)';

// openKey opens the dialog of a key. A name that was cut is an object, and can't be sent back.
export function openKey(key, db) {
  if (typeof key !== 'object') choose('key', { key, db });
}

export const keyButton = (key, db) => el('button',
  { type: 'button', className: 'key', disabled: typeof key === 'object', onclick: () => openKey(key, db) }, keyTitle(key));
