// Numbers as people read them, each with its unit.
export { counted } from '../src/counted.ts';

const byteUnits = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** Bytes: `1.5 GiB`. */
export function bytes(count: number): string {
  const power = count < 1 ? 0 : Math.min(byteUnits.length - 1, Math.floor(Math.log2(count) / 10));
  return `${digits(count / 1024 ** power)} ${byteUnits[power]}`;
}

/** A count with thousands separators: `10,000`. */
export function whole(count: number): string {
  return Math.round(count).toLocaleString('en');
}

/** A rate per second: `12.5/s`. */
export function rate(perSecond: number): string {
  return `${perSecond >= 1_000 ? whole(perSecond) : digits(perSecond)}/s`;
}

/** A delay: `0.4 ms`, `2.5 s`. */
export function delay(ms: number | null): string {
  if (ms === null) return '–';
  return ms >= 1_000 ? `${digits(ms / 1_000)} s` : `${digits(ms)} ms`;
}

/** A time that has passed: `350 ms`, `12 s`, `5 min`, `3 h`, `2 days`. */
export function span(ms: number): string {
  if (ms > 0 && ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} days`;
}

const clockFormat = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const momentFormat = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });

/** A time of today on this machine's clock. */
export function clock(atMs: number): string {
  return clockFormat.format(atMs);
}

/** A date and a time, with the offset that holds at that time. */
export function moment(atMs: number): string {
  return `${momentFormat.format(atMs)} ${zoneAt(atMs)}`;
}

/** The name of the zone that times are shown in: `Europe/Berlin`. Unlike an offset, it holds on both sides of a change of the clocks. */
export const zone: string = clockFormat.resolvedOptions().timeZone;

/** The offset of the zone at a time: `UTC+2`. */
export function zoneAt(atMs: number): string {
  const minutes = -new Date(atMs).getTimezoneOffset();
  if (minutes === 0) return 'UTC';
  const rest = Math.abs(minutes) % 60;
  const hours = Math.floor(Math.abs(minutes) / 60);
  return `UTC${minutes < 0 ? '−' : '+'}${hours}${rest === 0 ? '' : `:${String(rest).padStart(2, '0')}`}`;
}

/** Rounds to three significant digits, which are easy to read. */
function digits(value: number): string {
  if (value === 0) return '0';
  if (value >= 100) return String(Math.round(value));
  return value >= 10 ? value.toFixed(1).replace(/\.0$/, '') : Number(value.toPrecision(2)).toString();
}
