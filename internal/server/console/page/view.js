// What the user has chosen to see. The parts of the page learn about changes from events.

export const view = {
  db: 0,
  writer: null, // only the changes of this writer are shown; null: those of all
  range: { minutes: 0 }, // of the time line: the last minutes (0: all), or {from, to}
  selection: null, // {from, to} in ms. to is null for now. A FLUSHALL adds before, the exact point
};

const events = new EventTarget();

// on calls f after each of the named events. These are the fields of view, and:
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
