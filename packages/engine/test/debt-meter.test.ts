import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { openClassicLevelEngine } from '../src/classic-level-engine.ts';
import { debtOf } from '../src/flow/level-sizes.ts';
import type { CompactionDebt } from '../src/flow/write-flow.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const mib = 1024 * 1024;

test.each([
  ['nothing while no level is due', 3, [192, 9, 99, 999, 5000], 0],
  ['levels 0 and 1 when level 0 is next', 4, [256, 10, 100, 1000, 5000], 266],
  // At 12 tables a level may have three times its target. Half of level 2 has to go, and rewrites half of level 3.
  ['also the levels that come before level 0', 12, [768, 0, 600, 1000, 5000], 768 + 300 + 500],
])('the debt is %s', (_, levelZeroTables, sizes, debt) => {
  expect(debtOf({ levelZeroTables, bytes: sizes.map((size) => size * mib) })).toBe(debt * mib);
});

async function openControlled() {
  const path = await makeTemporaryDirectory();
  const engine = await openClassicLevelEngine({ path, writeBufferBytes: mib });
  onTestFinished(async () => {
    await engine.close();
    await rm(path, { recursive: true, force: true });
  });
  const debts: CompactionDebt[] = [];
  const payments: (() => void)[] = [];
  engine.flow?.control({
    measured: (debt) => debts.push(debt),
    payForBulkWrite: () => new Promise((resolve) => payments.push(resolve)),
  });
  const put = (key: string, isBulk = false) => {
    const batch = engine.batch();
    batch.put(Buffer.from(key), randomBytes(mib / 4));
    return engine.write(batch, { sync: false, isBulk });
  };
  return { engine, debts, payments, put };
}

test('writes cause measurements, in which the room shrinks until LevelDB compacts', async () => {
  const { debts, put } = await openControlled();
  for (let number = 0; !debts.some(({ compactedBytes }) => compactedBytes > 0); number += 1) await put(`${number % 4}`);
  // Level 0 is compacted from four tables on.
  expect(debts.at(-1)?.compactedBytes).toBeGreaterThan(2 * mib);
  expect(debts[0]?.roomBytes).toBeGreaterThan(12 * mib);
  expect(Math.min(...debts.map(({ roomBytes }) => roomBytes))).toBeLessThan(10 * mib);
  expect(Math.max(...debts.map(({ levelZeroTables }) => levelZeroTables))).toBeGreaterThanOrEqual(3);
});

test.each(['write', 'deleteRange'])(
  'a bulk %s resolves when it is paid for, and holds up no other write',
  async (kind) => {
    const { engine, payments, put } = await openControlled();
    await put('a');
    let isDone = false;
    const bulk =
      kind === 'write' ? put('b', true) : engine.deleteRange({ start: Buffer.from('a'), end: Buffer.from('b') });
    void bulk.then(() => (isDone = true));
    while (payments.length === 0 && !isDone) await put('c');
    await put('d');
    expect(isDone).toBe(false);
    payments[0]?.();
    await bulk;
  },
);
