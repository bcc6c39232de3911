// What chunks count against the budget, beside what V8 holds for them.
import { keyText } from '@flotilla/region';
import { SimulatedWorld } from '@flotilla/runtime';
import { storedValue, structuredContent } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { Chunk } from '../src/columns/chunk.ts';
import { ChunkBuilder } from '../src/columns/chunk-rows.ts';
import { ColumnBudget } from '../src/columns/column-budget.ts';
import { type ColumnSource, RowReader } from '../src/columns/column-source.ts';
import { keyOf } from './cached-store.ts';
import { usedBytes } from './used-bytes.ts';

const rows = 20_000;
/** What the compiler and the test runner may allocate meanwhile. */
const noise = 600_000;
const field: ColumnSource = { type: 'field', path: 'a' };
const elements: ColumnSource = { type: 'elements', op: 'has', path: 'a', parts: [{ path: '404' }, { path: 'name' }] };

function fill(budget: ColumnBudget, source: ColumnSource, rowsPerChunk: number, storedAt: (at: number) => Uint8Array) {
  const builder = new ChunkBuilder([source], keyText(keyOf('')), false, rowsPerChunk);
  for (let at = 0; at < rows; at += 1) builder.addRow(keyOf(`k${100_000 + at}`), storedAt(at));
  const reader = new RowReader([source]);
  for (const [at, made] of builder.finish(keyText(keyOf('l'))).entries()) {
    // Every other chunk comes from a worker.
    budget.add(new Chunk(at % 2 === 0 ? made : structuredClone(made), reader, 1n), 'orders', () => {});
  }
}

test.for<[string, (at: number) => unknown, ColumnSource?, number?]>([
  ['objects with numbers as names', (at) => ({ 200: at, 404: 1, 503: 2 })],
  ['objects with names of their own', (at) => ({ [`n${at}`]: at })],
  ['arrays of objects', (at) => [{ 404: at + 0.5, name: `n${at}` }, { 999: at }], elements],
  ['nested arrays', (at) => [[at + 0.5, null], [], `s${at}`, { 900: 1 }]],
  ['short strings', (at) => `s${at}`],
  ['long strings beside a wide character', (at) => `${at}${'x'.repeat(300)}`],
  ['wide strings', (at) => `${at}–${'x'.repeat(100)}`],
  ['arrays of Dates', (at) => [new Date(at * 1e9), new Date(at)]],
  ['bytes', (at) => Buffer.from(`b${at}`)],
  ['bigints', (at) => 2n ** 70n + BigInt(at)],
  ['numbers in tiny chunks', (at) => at, field, 10],
])('the budget counts what %s take', ([name, cellAt, source = field, rowsPerChunk = 4_096]) => {
  const fitsJson = !/Dates|bytes|bigints/.test(name);
  for (const encode of fitsJson ? [JSON.stringify, structuredContent] : [structuredContent]) {
    const budget = new ColumnBudget(1e9, new SimulatedWorld(1).createRuntime('store'));
    const before = usedBytes();
    fill(budget, source, rowsPerChunk, (at) => storedValue(encode({ a: cellAt(at), b: '–' }), undefined));
    const real = usedBytes() - before;
    expect(real).toBeLessThan(budget.bytes + noise);
  }
});
