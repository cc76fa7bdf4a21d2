// Times. The page shows and reads all of them in one time zone: that of the browser, or UTC.

export const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

let utc = false;
export const useUTC = (on) => { utc = on; };
export const zone = () => (utc ? 'UTC' : browserZone);

// offset returns how many ms the zone is ahead of UTC at a time.
const offset = (ms) => (utc ? 0 : -60000 * new Date(ms).getTimezoneOffset());

// iso returns a time as the server reads it in any zone.
export const iso = (ms) => new Date(ms).toISOString();

// full returns a time as "2026-12-26 10:42:00.000".
export const full = (ms) => iso(ms + offset(ms)).slice(0, -1).replace('T', ' ');

// clock returns a time for people: without the day if that is today.
export function clock(ms, exact = false) {
  if (Number.isNaN(new Date(ms + offset(ms)).getTime())) return 'a time in the far future'; // a TTL may be any number
  const [day, time] = full(ms).split(' ');
  const text = exact ? time : time.slice(0, 8);
  return full(Date.now()).startsWith(day) ? text : `${day} ${text}`;
}

// fromServer returns a time that the server has written in its own zone.
export const fromServer = (text) => (Number.isNaN(Date.parse(text)) ? text : clock(Date.parse(text)));

const units = { d: 86400000, h: 3600000, m: 60000, s: 1000 };

// duration returns a length of time in its two largest units, such as "2h 5m".
export function duration(ms) {
  const parts = [];
  let rest = ms;
  for (const [unit, length] of Object.entries(units)) {
    if (parts.length || rest >= length) parts.push(`${Math.floor(rest / length)}${unit}`);
    rest %= length;
  }
  return parts.slice(0, 2).filter((p) => !p.startsWith('0')).join(' ') || `${Math.round(ms)}ms`;
}

// instants returns the times at which clocks show a text such as that of full. When clocks are put
// forward or back, there are none or two.
function instants(text) {
  const wall = Date.parse(`${text.replace(' ', 'T')}Z`);
  if (Number.isNaN(wall)) return [];
  return [...new Set([wall - offset(wall - units.d), wall - offset(wall + units.d)])].filter((ms) => full(ms) === text);
}

// editable returns a time for an input. parse reads it.
export const editable = (ms) => (instants(full(ms)).length === 1 ? full(ms) : iso(ms));

// parse reads a time that a user has typed. now is the time of the server.
export function parse(input, now) {
  const text = input.trim();
  if (text === '' || text === 'now') return now;
  const ago = text.match(/^-(\d{1,5})([dhms])$/);
  if (ago) return now - ago[1] * units[ago[2]];

  const m = text.match(/^(?:(\d{4}-\d\d-\d\d)[ T])?(\d\d?):(\d\d)(?::(\d\d)(?:\.(\d{1,3}))?)? ?(Z|[+-]\d\d:\d\d)?$/);
  if (!m) throw new Error(`“${text}” is not a time. Write 10:42, 2026-12-26 10:42:05, -15m or now.`);
  const [, day = full(now).slice(0, 10), hour, minute, second = '00', fraction = '', given] = m;
  const wall = `${day} ${hour.padStart(2, '0')}:${minute}:${second}.${fraction.padEnd(3, '0')}`;
  const asUTC = new Date(`${wall.replace(' ', 'T')}Z`);
  if (asUTC.toJSON()?.slice(0, 10) !== day) throw new Error(`There is no such day or time as ${text}.`);
  const found = given ? [Date.parse(wall.replace(' ', 'T') + given)].filter(Number.isFinite) : instants(wall);
  if (found.length === 0) throw new Error(`There is no time ${text} in ${zone()}.`);
  if (found.length > 1) throw new Error(`${text} happens twice in ${zone()}. Add its offset, such as +01:00.`);
  return found[0];
}
