import { metapb, raft_serverpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { checkDatabaseMark, isBlank } from '../src/database-mark.ts';
import type { Engine } from '../src/engine.ts';
import { applyStateKey, databaseMarkKey, dataKey, regionStateKey, storeIdentKey } from '../src/key-layout.ts';
import { MemoryEngine } from '../src/memory-engine.ts';
import { readApplyState, readRegionState, readStoreIdent } from '../src/region-record.ts';

async function engineWith(...pairs: (readonly [Uint8Array, string])[]): Promise<MemoryEngine> {
  const engine = new MemoryEngine();
  const batch = engine.batch();
  for (const [key, value] of pairs) batch.put(key, Buffer.from(value));
  await engine.write(batch, { sync: true });
  return engine;
}

const contentOf = async (engine: Engine): Promise<string[]> =>
  (await engine.scan({ start: new Uint8Array(0) })).map(({ value }) => Buffer.from(value).toString());

test('marks a new database durably, and knows it again', async () => {
  const engine = await engineWith();
  await checkDatabaseMark(engine, 'kv', true);
  engine.disk.crash();
  const again = new MemoryEngine(engine.disk);
  await checkDatabaseMark(again, 'kv', false);
  await checkDatabaseMark(again, 'kv', true);
  expect(await contentOf(again)).toEqual(['kv 2']);
});

test('a marked database is blank until it holds something else', async () => {
  expect(await isBlank(await engineWith())).toBe(true);
  expect(await isBlank(await engineWith([databaseMarkKey, 'kv 2']))).toBe(true);
  expect(await isBlank(await engineWith([storeIdentKey, 'x']))).toBe(false);
  expect(await isBlank(await engineWith([databaseMarkKey, 'kv 2'], [storeIdentKey, 'x']))).toBe(false);
});

test('brings a database of format 1 up to date, whose own records had no checksums', async () => {
  const { RaftApplyState, RegionLocalState, StoreIdent } = raft_serverpb;
  const applied = RaftApplyState.create({ appliedIndex: 9 });
  const region = metapb.Region.create({ id: 7 });
  const engine = new MemoryEngine();
  const batch = engine.batch();
  batch.put(databaseMarkKey, Buffer.from('kv 1'));
  batch.put(storeIdentKey, StoreIdent.encode(StoreIdent.create({ clusterId: 1, storeId: 2 })));
  batch.put(applyStateKey(7), RaftApplyState.encode(applied));
  batch.put(regionStateKey(7), RegionLocalState.encode(RegionLocalState.create({ region })));
  batch.put(dataKey('default', Buffer.from('k')), Buffer.from('v'));
  await engine.write(batch, { sync: true });
  await checkDatabaseMark(engine, 'kv', false);
  engine.disk.crash();
  const again = new MemoryEngine(engine.disk);
  await checkDatabaseMark(again, 'kv', false);
  expect(readStoreIdent(again)).toEqual({ clusterId: 1, storeId: 2 });
  expect(readApplyState(again, 7)).toEqual(applied);
  expect(readRegionState(again, 7)?.region).toEqual(region);
  expect(again.getSync(dataKey('default', Buffer.from('k')))).toEqual(Buffer.from('v'));
  expect(Buffer.from(again.getSync(databaseMarkKey)!).toString()).toBe('kv 2');
});

test.each([
  ['one that came up empty', [], false, 'engineCorrupted', /lost its mark/],
  ['data without a mark', [[storeIdentKey, 'x']], true, 'engineCorrupted', /no mark of kv/],
  ['another database', [[databaseMarkKey, 'raft 1']], true, 'engineCorrupted', /marked "raft 1", not kv/],
  ['a damaged mark', [[databaseMarkKey, 'kv one']], false, 'engineCorrupted', /marked "kv one"/],
  [
    'a later format',
    [[databaseMarkKey, 'kv 4']],
    true,
    'formatVersionMismatch',
    /format 4; this version reads formats up to 3/,
  ],
] as const)('refuses %s, and changes nothing', async (_what, pairs, mayBeNew, code, message) => {
  const engine = await engineWith(...pairs);
  const before = await contentOf(engine);
  const checked = checkDatabaseMark(engine, 'kv', mayBeNew);
  await expect(checked).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  expect(await contentOf(engine)).toEqual(before);
});
