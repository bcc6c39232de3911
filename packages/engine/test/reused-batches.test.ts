import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openLevel } from '../src/open-level.ts';
import { ReusedBatches } from '../src/reused-batches.ts';

const [a, b] = [Uint8Array.of(1), Uint8Array.of(2)];

async function opened() {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-batches-'));
  const level = await openLevel(path, {});
  onTestFinished(async () => {
    await level.close();
    await rm(path, { recursive: true });
  });
  return { level, batches: new ReusedBatches(level), made: vi.spyOn(level, 'batch') };
}

test('batches that follow each other share one of classic-level, and none repeats an earlier operation', async () => {
  const { batches, level, made } = await opened();
  const first = batches.next();
  first.put(a, a);
  await first.write({ sync: false });
  await level.del(a);
  const second = batches.next();
  second.put(b, b);
  await second.write({ sync: true });
  expect([await level.has(a), await level.has(b), made.mock.calls.length]).toEqual([false, true, 1]);
});

test('two batches that are filled at once stay apart', async () => {
  const { batches, level } = await opened();
  await batches.next().write({ sync: false });
  const [one, other] = [batches.next(), batches.next()];
  one.put(a, a);
  other.put(b, b);
  await other.write({ sync: false });
  expect([await level.has(a), await level.has(b)]).toEqual([false, true]);
});

test('a write after the database has closed is refused', async () => {
  const { batches, level } = await opened();
  await batches.next().write({ sync: false });
  await level.close();
  const late = batches.next();
  late.put(a, a);
  await expect(late.write({ sync: false })).rejects.toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' });
});
