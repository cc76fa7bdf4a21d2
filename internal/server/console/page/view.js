// What the user has chosen to see. The parts of the page learn about changes from events.

export const view = {
  tab: 'history',
  db: 0,
  key: null, // {key, db} of the open dialog
  prefix: '', // of the keys that are compared
  writer: null, // only the changes of this writer are shown; null: those of all
  range: { minutes: 0 }, // of the time line: the last minutes (0: all), or {from, to}
  selection: null, // {from, to} in ms. to is null for now. See also flushSelection
};

// flushSelection selects the moments before and after a flush, whose cause is flushall or flushdb.
// Other writes may have the same time, so the point before it names the command.
export const flushSelection = (ms, flush) => ({
  from: ms - 1, to: ms, flush, before: `since:${new Date(ms).toISOString()},before:${flush.toUpperCase()}`,
});

const events = new EventTarget();

// on calls f after each of the named events. These are the fields of view, and:
//   address  the URL has changed
//   status   the state of the server has been read
//   refused  the server wants a login
//   history  the time line has been loaded
//   zone     the user has chosen another time zone
//   written  the page has changed keys
export function on(names, f) {
  for (const name of names.split(' ')) events.addEventListener(name, () => f());
}

export const announce = (name) => events.dispatchEvent(new Event(name));

// choose sets a field of view.
export function choose(name, value) {
  view[name] = value;
  announce(name);
}
