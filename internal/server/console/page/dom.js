// Elements of the page. What comes from the store is only ever set as text.

export const $ = (id) => document.getElementById(id);

const present = (children) => children.filter((c) => c !== null && c !== undefined && c !== false);

// el makes an element. Its properties come from props. Strings among the children are text.
export function el(name, props = {}, ...children) {
  const e = Object.assign(document.createElement(name), props);
  e.append(...present(children));
  return e;
}

// identity names a button, so that its successor can be found when a list is drawn again.
const identity = (e) => e.dataset.id ?? e.ariaLabel ?? e.textContent;

// refocus gives the keyboard's focus to the successor of a button, or else to its container.
function refocus(container, id) {
  const next = [...container.querySelectorAll('button, input')].find((b) => identity(b) === id && b.checkVisibility());
  if (!next) container.tabIndex = -1;
  (next ?? container).focus({ preventScroll: true });
}

// A browser drops a click if the button is replaced between the press and the release.
let pressed = null; // the button on which the pointer is down
const postponed = new Map(); // the children that elements get after the click

function release() {
  pressed = null;
  setTimeout(() => postponed.forEach((children, e) => fill(e, ...children)));
}

addEventListener('pointerdown', (e) => { pressed = e.button === 0 ? e.target.closest('button') : null; });
for (const type of ['pointerup', 'pointercancel', 'contextmenu', 'blur']) addEventListener(type, release);

// fill replaces the children of an element. The keyboard's focus stays there. While a button in the
// element is pressed, the change waits for the click.
export function fill(e, ...children) {
  if (e.contains(pressed)) {
    postponed.set(e, children);
    return;
  }
  postponed.delete(e);
  const focused = e.contains(document.activeElement) && document.activeElement;
  e.replaceChildren(...present(children));
  if (focused && focused !== e) refocus(e, identity(focused));
}

// update is fill for children without event handlers. It changes only what differs, so that a text
// stays selected while a figure beside it changes.
export function update(e, ...children) {
  const next = present(children).map((c) => (c instanceof Node ? c : new Text(c)));
  while (e.childNodes.length > next.length) e.lastChild.remove();
  for (const [i, node] of next.entries()) {
    const old = e.childNodes[i];
    if (!old) e.append(node);
    else if (old.nodeName !== node.nodeName) old.replaceWith(node);
    else if (old instanceof Text) {
      if (old.data !== node.data) old.data = node.data;
    } else {
      for (const name of old.getAttributeNames()) if (name !== 'open' && !node.hasAttribute(name)) old.removeAttribute(name);
      for (const { name, value } of node.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
      update(old, ...node.childNodes);
    }
  }
}

export function svg(name, attributes, ...children) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [k, v] of Object.entries(attributes)) e.setAttribute(k, v);
  e.append(...children);
  return e;
}

export const button = (text, onclick, className = '') => el('button', { type: 'button', className, onclick }, text);
export const small = (...children) => el('p', { className: 'small' }, ...children);
export const failure = (err) => el('p', { className: 'bad' }, err.message);
export const section = (title, ...children) => el('section', {}, el('h2', {}, title), ...children);

// table makes a table. A row is a list of cells. A phone leaves out the columns whose numbers are
// in minor, and gives the column wide a line of its own.
export function table(heads, rows, { minor = [], wide } = {}) {
  const props = (i) => ({ className: minor.includes(i) ? 'minor' : i === wide ? 'wide' : '' });
  return el('table', { ariaLive: 'off', className: wide === undefined ? '' : 'keyed' },
    el('thead', {}, el('tr', {}, ...heads.map((h, i) => el('th', { scope: 'col', ...props(i) }, h)))),
    el('tbody', {}, ...rows.map((row) => el('tr', {}, ...row.map((content, i) => el('td', props(i), content))))));
}

// facts makes a list of [name, value, class].
export const facts = (list) => el('dl', {}, ...list.map(([name, value, className = '']) => el('div', {},
  el('dt', {}, name), el('dd', { className }, value))));

// onSubmit calls f when a form is submitted.
export function onSubmit(id, f) {
  $(id).addEventListener('submit', (e) => {
    e.preventDefault();
    f();
  });
}

// openDialog opens a dialog. When that closes, the focus returns to the button that has opened it,
// also if the button has been drawn again meanwhile.
export function openDialog(id) {
  if ($(id).open) return;
  const opener = document.activeElement;
  const [name, container] = [identity(opener), opener.parentElement.closest('[id]:not(#done)') ?? $('app')];
  $(id).addEventListener('close', () => (opener.isConnected && opener !== document.body) || refocus(container, name), { once: true });
  $(id).showModal();
}

// latest returns a function that fills an element with the result of a slow function, or with its
// error. It drops the result if it has been called again meanwhile.
export function latest(id, waiting) {
  let calls = 0;
  return async (make) => {
    const mine = ++calls;
    const current = () => mine === calls;
    if (waiting) fill($(id), small(waiting));
    const children = await make(current).catch((err) => [failure(err)]);
    if (current()) fill($(id), ...children);
  };
}
