import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openClassicLevelEngine } from '../src/classic-level-engine.ts';

test('an iteration shows its moment from the disk, once writes have replaced more than it keeps in memory', async () => {
  const path = mkdtempSync(join(tmpdir(), 'flotilla-spill-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  const engine = await openClassicLevelEngine({ path });
  const count = 12_000;
  const keyOf = (number: number): Buffer => Buffer.from(`key ${String(number).padStart(6, '0')}`);
  const valueFor = (number: number): Buffer => Buffer.alloc(1_000, `${number} `);
  const change = async (from: number, to: number, valueAt: (number: number) => Buffer | undefined): Promise<void> => {
    for (let first = from; first < to; first += 1_000) {
      const batch = engine.batch();
      for (let number = first; number < first + 1_000; number += 1) {
        const value = valueAt(number);
        if (value === undefined) batch.delete(keyOf(number));
        else batch.put(keyOf(number), value);
      }
      await engine.write(batch, { sync: false });
    }
  };
  await change(0, count, (number) => (number % 10 === 9 ? undefined : valueFor(number)));
  const seen: number[] = [];
  for await (const pairs of engine.iterate({ start: Buffer.from('key') }, 1_000)) {
    if (seen.length === 0) {
      await change(0, count, () => Buffer.from('later'));
      await change(2_000, 9_000, () => undefined);
      expect(readdirSync(join(path, 'kept'))).toHaveLength(1);
    } else await change(10_000, count, () => Buffer.from(`after ${seen.length}`));
    for (const { key, value } of pairs) {
      const number = Number(Buffer.from(key).toString().slice(4));
      seen.push(valueFor(number).equals(value) ? number : -1);
    }
  }
  expect(seen).toEqual(Array.from({ length: count }, (_, number) => number).filter((number) => number % 10 !== 9));
  await engine.close();
  expect(readdirSync(join(path, 'kept'))).toEqual([]);
  await (await openClassicLevelEngine({ path })).close();
  expect(existsSync(join(path, 'kept'))).toBe(false);
});
