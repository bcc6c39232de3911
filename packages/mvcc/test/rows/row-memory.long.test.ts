// What rows and pages count against the budget, beside what V8 holds for them.
import { keyText } from '@flotilla/region';
import { expect, test } from 'vitest';
import { Latches } from '../../src/latches.ts';
import { defaultTransactionLimits } from '../../src/limits.ts';
import { RegionRows } from '../../src/rows/region-rows.ts';
import { RowBudget } from '../../src/rows/row-budget.ts';
import { usedBytes } from '../used-bytes.ts';

const rowBytes = 8_000_000;
/** What the compiler and the test runner may allocate meanwhile. */
const noise = 600_000;
const nameOf = (at: number, length = 17) => keyText(Buffer.from(String(at).padStart(length, '0')));

function load(rows: RegionRows, from: number, to: number, count: number, head: Uint8Array): void {
  using loading = rows.beginLoad(() => true);
  const names = Array.from({ length: count }, (_, at) => nameOf(from + at));
  loading?.end(
    { from: nameOf(from), to: nameOf(to) },
    names,
    names.map(() => keyText(head)),
  );
}

function write(rows: RegionRows, name: string, head: Uint8Array): void {
  const heads = new Map([[name, head]]);
  rows.noteProposed(heads);
  rows.noteApplied(heads);
}

const [none, short, long] = [0, 41, 1_057].map((length) => Buffer.alloc(length, 0xe9)) as [Buffer, Buffer, Buffer];

test.for<[string, number, (rows: RegionRows, at: number) => void]>([
  ['absent keys', 200_000, (rows, at) => rows.remember(nameOf(at), none)],
  ['short rows', 200_000, (rows, at) => write(rows, nameOf(at), short)],
  ['long keys and values', 20_000, (rows, at) => write(rows, nameOf(at, 2_001), long)],
  ['empty pages', 20_000, (rows, at) => load(rows, 2 * at, 2 * at + 1, 0, short)],
  ['full pages', 2_000, (rows, at) => load(rows, 256 * at, 256 * at + 256, 256, short)],
  [
    'pages that grow',
    200_000,
    (rows, at) => (at === 0 ? load(rows, 0, 1e9, 0, short) : write(rows, nameOf(at), short)),
  ],
])('the budget counts what %s take, and frees all of it', ([, count, add]) => {
  const budget = new RowBudget(rowBytes, { monotonicMs: () => 0 });
  const rows = new RegionRows(budget, new Latches(), { ...defaultTransactionLimits, rowBytes });
  const before = usedBytes();
  for (let at = 0; at < count; at += 1) {
    add(rows, at);
    if ((at + 1) % (count / 4) === 0) expect(usedBytes() - before).toBeLessThan(budget.bytes + noise);
  }
  expect(budget.bytes).toBeGreaterThan(0.95 * rowBytes);
  expect(budget.bytes).toBeLessThanOrEqual(rowBytes);
  rows.close();
  expect(usedBytes() - before).toBeLessThan(noise);
  expect(budget.bytes).toBe(0);
});
