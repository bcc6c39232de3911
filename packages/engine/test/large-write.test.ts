import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CheckedLevel, valuesOnlyGuard } from '../src/integrity/checked-level.ts';
import { LevelEngine } from '../src/level-engine.ts';
import { levelFilesIn } from '../src/level-files.ts';
import { openLevel } from '../src/open-level.ts';

test('a large write reads what a snapshot has to keep in slices', async () => {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-engine-'));
  const level = await openLevel(path, {});
  const engine = new LevelEngine(new CheckedLevel(level, valuesOnlyGuard(level.location), false), levelFilesIn(path));
  onTestFinished(() => engine.close().then(() => rm(path, { recursive: true })));
  const writeAll = (value: string): Promise<void> => {
    const batch = engine.batch();
    for (let index = 0; index < 5_000; index += 1) batch.put(Buffer.from(String(index)), Buffer.from(value));
    return engine.write(batch, { sync: false });
  };
  await writeAll('old');
  const snapshot = engine.snapshot();
  const reads = vi.spyOn(level, 'getMany');
  await writeAll('new');
  expect(reads.mock.calls.map(([keys]) => keys.length)).toEqual([2_048, 2_048, 904]);
  const pairs = await snapshot.scan({ start: Buffer.of() });
  expect(pairs.filter(({ value }) => Buffer.from(value).toString() === 'old')).toHaveLength(5_000);
  await snapshot.close();
});
