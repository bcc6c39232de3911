// LevelDB gives back old values for a while when compactions had to keep several versions of a key for open snapshots, which then came
// to lie in different files of a level (see `src/snapshot-epochs.ts`). This brings it about on purpose, with a second handle that
// compacts when it is told to: twenty versions of each key, a snapshot after each, in more data than one file takes, above a level
// with nothing but a key that makes LevelDB move the data down, a file or two at a time. Meanwhile every key is read again and again.
import { rm } from 'node:fs/promises';
import { ClassicLevel } from 'classic-level';
import { expect, onTestFinished, test } from 'vitest';
import { openClassicLevelEngine } from '../src/classic-level-engine.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';
import { keys, makeValue, versionOf } from './versioned-values.ts';

const versions = 20;

test('no read is older than the last write, while snapshots are open and LevelDB compacts', async () => {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  const engine = await openClassicLevelEngine({ path, tableBytes: 2 * 1024 * 1024 });
  const level = new ClassicLevel(path, { multithreading: true });
  await level.open();
  const write = async (version: number | undefined): Promise<void> => {
    const batch = engine.batch();
    batch.put(Buffer.from('a'), Buffer.from('below'));
    if (version !== undefined) for (const [index, key] of keys.entries()) batch.put(key, makeValue(version, index));
    await engine.write(batch, { sync: false });
  };
  // One file with the key `a` in each of two levels, so that what comes next begins above them.
  for (let turn = 0; turn < 2; turn += 1) {
    await write(undefined);
    await level.compactRange('x', 'y');
  }
  const snapshots = [];
  for (let version = 1; version <= versions; version += 1) {
    await write(version);
    snapshots.push(engine.snapshot());
  }
  let isCompacting = true;
  const compaction = level.compactRange('a', 'z').then(() => {
    isCompacting = false;
  });
  const older = new Set<string>();
  while (isCompacting) {
    for (const key of keys) {
      const version = versionOf(engine.getSync(key));
      if (version !== versions) older.add(`${key} reads version ${version}`);
    }
    await new Promise((resolve) => setImmediate(resolve));
  }
  await compaction;
  for (const [index, snapshot] of snapshots.entries()) {
    expect(versionOf(snapshot.getSync(Buffer.from('k00')))).toBe(index + 1);
    await snapshot.close();
  }
  await level.close();
  await engine.close();
  expect([...older]).toEqual([]);
});
