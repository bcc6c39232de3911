import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, onTestFinished, test } from 'vitest';
import { openClassicLevelEngine } from '../src/classic-level-engine.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';
import { keys, makeValue, versionOf } from './versioned-values.ts';

/** Writes versions as other programs do, with a snapshot open for each, and has LevelDB compact them. */
async function writeWithSnapshots(path: string, first: number, last: number): Promise<void> {
  const level = new ClassicLevel<string, Uint8Array>(path, { valueEncoding: 'view' });
  const snapshots = [];
  for (let version = first; version <= last; version += 1) {
    await level.batch(keys.map((key, index) => ({ type: 'put', key: String(key), value: makeValue(version, index) })));
    snapshots.push(level.snapshot());
  }
  await level.compactRange('a', 'z');
  for (const snapshot of snapshots) await snapshot.close();
  await level.close();
}

test('a database that others wrote while snapshots were open is left with one version of each key', async () => {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  for (const [first, last] of [
    [1, 10],
    [11, 20],
  ] as const) {
    await writeWithSnapshots(path, first, last);
    const engine = await openClassicLevelEngine({ path });
    expect(keys.map((key) => versionOf(engine.getSync(key)))).toEqual(keys.map(() => last));
    expect(await engine.approximateSize({ start: Buffer.from('a') })).toBeLessThan(keys.length * 11_000);
    await engine.close();
  }
});

test('a database whose creation a power cut has interrupted is created again', async () => {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  await writeFile(join(path, 'MANIFEST-000001'), '');
  await writeFile(join(path, 'CURRENT'), 'MANIFEST-000001\n');
  const engine = await openClassicLevelEngine({ path });
  expect(await engine.scan({ start: Buffer.of(0) })).toEqual([]);
  await engine.close();
});
