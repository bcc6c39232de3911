import { expect, test } from 'vitest';
import { LeftTables } from '../../src/reclaim/left-tables.ts';

/** The looks, counted from 0, at which tables are found to be left. Each look sees the MB of the levels and of all table files. */
async function findings(looks: readonly (readonly [live: number, files: number | undefined])[]): Promise<number[]> {
  const tables = new LeftTables();
  const found: number[] = [];
  for (const [look, [live, files]] of looks.entries()) {
    const seen = { levelBytes: () => [live * 1e6], tableFileBytes: async () => files && files * 1e6 };
    if ((await tables.measure(seen)) === 0) continue;
    found.push(look);
    tables.forget();
  }
  return found;
}

test('replaced tables that stay for two looks are found once', async () => {
  expect(
    await findings([
      [56, 56],
      [50, 106],
      [50, 106],
      [50, 106],
      [50, 106],
    ]),
  ).toEqual([2]);
});

test('a compaction under way, a few bytes and a large database are not', async () => {
  expect(
    await findings([
      [56, 70],
      [56, 90],
      [50, 106],
      [50, 50],
      [50, 50],
    ]),
  ).toEqual([]);
  expect(
    await findings([
      [50, 52],
      [50, 52],
    ]),
  ).toEqual([]);
  expect(
    await findings([
      [900, undefined],
      [900, undefined],
    ]),
  ).toEqual([]);
});
