// Elements of the page. What comes from the store is only ever set as text.

export const $ = (id) => document.getElementById(id);

const present = (children) => children.filter((c) => c !== null && c !== undefined && c !== false);

// el makes an element. Its properties come from props. Strings among the children are text.
export function el(name, props = {}, ...children) {
  const e = Object.assign(document.createElement(name), props);
  e.append(...present(children));
  return e;
}

// fill replaces the children of an element.
export const fill = (e, ...children) => e.replaceChildren(...present(children));

export function svg(name, attributes, ...children) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [k, v] of Object.entries(attributes)) e.setAttribute(k, v);
  e.append(...children);
  return e;
}

export const button = (text, onclick, className = '') => el('button', { type: 'button', className, onclick }, text);
export const small = (...children) => el('p', { className: 'small' }, ...children);
export const failure = (err) => el('p', { className: 'bad' }, err.message);

// table makes a table. A row is a list of cells. On a phone each cell is labelled with its heading.
export function table(heads, rows) {
  const cell = (content, i) => {
    const td = el('td', {}, content);
    if (heads[i]) td.dataset.name = heads[i];
    return td;
  };
  return el('table', { ariaLive: 'off' },
    el('thead', {}, el('tr', {}, ...heads.map((h) => el('th', { scope: 'col' }, h)))),
    el('tbody', {}, ...rows.map((row) => el('tr', {}, ...row.map(cell)))));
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

export function openDialog(id) {
  if (!$(id).open) $(id).showModal();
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
