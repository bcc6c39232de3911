// What `flotilla top` prints: a summary and four tables, which fit the screen.
import type { LoadStats, LoadView } from '@flotilla/transaction';
import type { Terminal, TextStyle } from '../terminal.ts';
import { shownText } from '../terminal-filter.ts';
import { shortened, wrapped } from '../text-width.ts';
import { type FittedColumn, fittedLines } from './fitted-table.ts';

/** The room for the text. A pipe has no limits. */
export interface Screen {
  readonly columns: number;
  readonly rows: number;
}

interface Line {
  readonly text: string;
  readonly style?: TextStyle | undefined;
}

interface Table {
  readonly length: number;
  /** The heading and the first rows. */
  lines(rows: number, columns: number): string[];
}

/** An empty line and the heading. */
const tableOverhead = 2;

/** The whole text. `notice` tells what the view lacks. */
export function topText(terminal: Terminal, view: LoadView, screen: Screen, notice?: string): string {
  const notices = [...(notice === undefined ? [] : [notice]), ...view.missingStores.map(({ what }) => what)];
  const paragraph = (text: string, style?: TextStyle): Line[] =>
    wrapped(shownText(text), screen.columns).map((line) => ({ text: line, style }));
  const lines = [...paragraph(summaryOf(view)), ...notices.flatMap((text) => paragraph(`${text}.`, 'yellow'))];
  const tables = tablesOf(view).filter(({ length }) => length > 0);
  const shares = rowsOf(tables, screen.rows - lines.length);
  for (const [at, table] of tables.entries()) {
    if (shares[at] === 0) continue;
    const [heading = '', ...rows] = table.lines(shares[at] ?? 0, screen.columns);
    lines.push({ text: '' }, { text: heading, style: 'bold' }, ...rows.map((text) => ({ text })));
  }
  return lines
    .slice(0, Math.max(1, screen.rows))
    .map(({ style, text }) => {
      const line = shortened(text, screen.columns);
      return `${style === undefined ? line : terminal.style('output', style, line)}\n`;
    })
    .join('');
}

function summaryOf({ atMs, seconds, stores, total }: LoadView): string {
  const scope = `${clockOf(atMs)}  the last ${seconds} s on ${stores} ${stores === 1 ? 'store' : 'stores'}:`;
  if (total.calls === 0 && total.refusedPerSecond === 0) return `${scope} no calls`;
  const { readsPerSecond, refusedPerSecond, writesPerSecond } = total;
  return `${scope} ${count(readsPerSecond)} reads/s, ${count(writesPerSecond)} writes/s, ${count(refusedPerSecond)} refused/s`;
}

/** Deals the rows out in turn, so that a short table leaves its room to the others. */
function rowsOf(tables: readonly Table[], room: number): number[] {
  const shares = tables.map(() => 0);
  let left = room;
  for (let round = 0; tables.some(({ length }) => length > round); round += 1) {
    for (const [at, { length }] of tables.entries()) {
      const cost = round === 0 ? 1 + tableOverhead : 1;
      if (length <= round || shares[at] !== round || cost > left) continue;
      shares[at] = round + 1;
      left -= cost;
    }
  }
  return shares;
}

const statColumns: readonly FittedColumn<LoadStats>[] = [
  { title: 'TIME', cell: ({ timeShare }) => `${Math.round(100 * timeShare)}%` },
  { title: 'READS/S', cell: ({ readsPerSecond }) => count(readsPerSecond) },
  { title: 'WRITES/S', cell: ({ writesPerSecond }) => count(writesPerSecond) },
  { title: 'REFUSED/S', cell: ({ refusedPerSecond }) => count(refusedPerSecond), spare: 1 },
  { title: 'IN/S', cell: ({ bytesInPerSecond }) => bytes(bytesInPerSecond), spare: 3 },
  { title: 'OUT/S', cell: ({ bytesOutPerSecond }) => bytes(bytesOutPerSecond), spare: 3 },
  { title: 'MEAN', cell: ({ meanMs }) => (meanMs === null ? '-' : time(meanMs)), spare: 4 },
];

const queryColumns: readonly FittedColumn<LoadStats>[] = [
  { title: 'ROWS/S', cell: ({ examinedRowsPerSecond }) => count(examinedRowsPerSecond), spare: 3 },
  {
    title: 'CACHED',
    cell: ({ cachedRowsPerSecond: cached, examinedRowsPerSecond: all }) =>
      all === 0 ? '-' : `${Math.round((100 * cached) / all)}%`,
    spare: 3,
  },
];

function tablesOf({ atMs: nowMs, clients, collections, keys, slowCalls, total }: LoadView): Table[] {
  const stats = total.examinedRowsPerSecond > 0 ? [...statColumns, ...queryColumns] : statColumns;
  return [
    tableOf(collections, [{ title: 'COLLECTION', cell: ({ label }) => label, isText: true }, ...stats]),
    tableOf(clients, [
      { title: 'CLIENT', cell: ({ label }) => label, isText: true },
      ...stats,
      { title: 'MOSTLY IN', cell: ({ mostlyIn }) => mostlyIn.join(', '), isText: true, spare: 2 },
    ]),
    tableOf(keys, [
      { title: 'BUSIEST KEYS', cell: ({ key }) => key, isText: true },
      { title: 'IN', cell: ({ collection }) => collection, isText: true },
      { title: 'READS/S', cell: ({ readsPerSecond }) => about(readsPerSecond) },
      { title: 'WRITES/S', cell: ({ writesPerSecond }) => about(writesPerSecond) },
    ]),
    tableOf(slowCalls, [
      { title: 'SLOW CALLS', cell: ({ atMs }) => ageOf(nowMs - atMs), isText: true },
      { title: 'TOOK', cell: ({ timeMs }) => time(timeMs) },
      { title: 'QUEUED', cell: ({ waitedMs }) => (waitedMs === 0 ? '-' : time(waitedMs)), spare: 2 },
      { title: 'STORE', cell: ({ storeId }) => String(storeId), spare: 3 },
      { title: 'CALL', cell: ({ call }) => call, isText: true },
      { title: 'IN', cell: ({ collection }) => collection, isText: true },
      { title: 'KEY', cell: ({ key }) => key, isText: true },
      { title: 'CLIENT', cell: ({ client }) => client, isText: true, spare: 1 },
    ]),
  ];
}

function tableOf<Row>(rows: readonly Row[], columns: readonly FittedColumn<NoInfer<Row>>[]): Table {
  return { length: rows.length, lines: (most, room) => fittedLines(rows.slice(0, most), columns, room) };
}

function count(value: number): string {
  return value >= 10 ? Math.round(value).toLocaleString('en') : String(Number(value.toPrecision(value < 1 ? 1 : 2)));
}

function about(value: number): string {
  return value === 0 ? '0' : `~${count(value)}`;
}

function bytes(value: number): string {
  const power = value < 1_024 ? 0 : Math.min(3, Math.floor(Math.log2(value) / 10));
  return `${count(value / 1_024 ** power)} ${['B', 'KiB', 'MiB', 'GiB'][power]}`;
}

function time(ms: number): string {
  return ms >= 1_000 ? `${count(ms / 1_000)} s` : `${count(ms)} ms`;
}

function clockOf(atMs: number): string {
  return new Date(atMs).toTimeString().slice(0, 8);
}

function ageOf(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 120) return `${seconds} s ago`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min ago` : `${Math.round(seconds / 3_600)} h ago`;
}
