import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, test } from 'vitest';
import { acceptLevelDamage, DamageError, openClassicLevelEngine } from '../src/index.ts';
import { removeChecksums, withChecksum } from '../src/integrity/value-checksums.ts';
import { fillDatabase, flipNear, keyOf, openForTest, refusedKeys, scratch } from './damaged-database.ts';

async function storedValue(path: string, key: Uint8Array, replacement?: Uint8Array): Promise<Uint8Array | undefined> {
  const level = new ClassicLevel<Uint8Array, Uint8Array>(path, { keyEncoding: 'view', valueEncoding: 'view' });
  if (replacement !== undefined) await level.put(key, replacement);
  return level.get(key).finally(() => level.close());
}

test('a page is verified as a whole, and a wrong bit in any of its pairs is found', () => {
  const sizes = [0, 3, 5_000, ...Array.from({ length: 30 }, () => 3_000), 1];
  const plain = sizes.map((size, at) => [randomBytes(1 + at), randomBytes(size)] as const);
  const page = () =>
    plain.map(([key, value]): [Buffer, Buffer] => [Buffer.from(key), Buffer.from(withChecksum(key, value))]);
  const whole = page();
  expect(removeChecksums(whole)).toBeUndefined();
  expect(Buffer.concat(whole.flat()).equals(Buffer.concat(plain.flat()))).toBe(true);
  for (const at of sizes.keys()) {
    for (const part of [0, 1]) {
      const pairs = page();
      pairs[at]![part]![0]! ^= 4;
      expect(removeChecksums(pairs)).toBe(pairs[at]![0]);
    }
  }
});

test('a database is converted once, and has its checksums from then on, also if the file that says so is lost', async () => {
  const path = await scratch();
  await fillDatabase(path, false);
  expect(await storedValue(path, keyOf(1))).toHaveLength(120);
  for (const checksums of [true, false, true]) {
    const engine = await openForTest(path, { checksums });
    expect(await refusedKeys(engine)).toEqual([]);
    await engine.close();
    if (!checksums) rmSync(join(path, 'CHECKSUMS'));
  }
  expect(await storedValue(path, keyOf(1))).toHaveLength(124);
});

test('a conversion shows progress, and goes on where it was interrupted', async () => {
  const path = await scratch();
  const plain = await openForTest(path);
  const values = Array.from({ length: 5 }, (_, number) => randomBytes(number === 4 ? 0 : 3_000_000));
  const batch = plain.batch();
  for (const [number, value] of values.entries()) batch.put(keyOf(number), value);
  await plain.write(batch, { sync: false });
  await plain.close();
  const interruption = new AbortController();
  const checksums = {
    signal: interruption.signal,
    logger: { info: () => interruption.abort(new Error('interrupted')) },
  };
  await expect(openClassicLevelEngine({ path, checksums })).rejects.toThrow('interrupted');
  expect([(await storedValue(path, keyOf(0)))?.length, (await storedValue(path, keyOf(3)))?.length]).toEqual([
    3_000_004, 3_000_000,
  ]);
  const pairs = await (await openForTest(path)).scan({ start: new Uint8Array(0) });
  expect(pairs.map(({ value }, number) => values[number]?.equals(value))).toEqual(values.map(() => true));
});

test('a database that lacks the key of its supposed owner is left as it is', async () => {
  const path = await scratch();
  await storedValue(path, keyOf(1), Buffer.from('of another program'));
  await (await openForTest(path, { checksums: { onlyWithKey: keyOf(2) } })).close();
  expect(await storedValue(path, keyOf(1))).toHaveLength(18);
  await (await openForTest(path, { checksums: { onlyWithKey: keyOf(1) } })).close();
  expect(await storedValue(path, keyOf(1))).toHaveLength(22);
});

test('a conversion gives no checksum to a damaged value', async () => {
  const path = await scratch();
  await fillDatabase(path, false);
  flipNear(path, 101, 5);
  expect(await refusedKeys(await openForTest(path, { checksums: true, verifyBytesAtOpen: 0 }))).toContain(101);
});

test('a value that another program has changed, or moved to another key, is refused until its loss is accepted', async () => {
  const path = await scratch();
  await fillDatabase(path, true);
  await storedValue(path, keyOf(2), await storedValue(path, keyOf(1)));
  const engine = await openForTest(path);
  await expect(engine.scan({ start: keyOf(0) })).rejects.toBeInstanceOf(DamageError);
  expect(await refusedKeys(engine)).toEqual([2]);
  await engine.close();
  await acceptLevelDamage(path);
  expect((await openForTest(path)).getSync(keyOf(2))).toBeUndefined();
});
