import { describe, expect, it } from 'vitest';
import {
  type Damage,
  DamageError,
  type Engine,
  type EngineReader,
  MemoryDisk,
  MemoryEngine,
  SimulatedEngine,
} from '../src/index.ts';

const key = (text: string) => Buffer.from(text);
const range = (start: string, end: string) => ({ start: key(start), end: key(end) });

async function put(engine: Engine, ...keys: string[]): Promise<void> {
  const batch = engine.batch();
  for (const one of keys) batch.put(key(one), key('value'));
  await engine.write(batch, { sync: true });
}

/** Every way to read `c` fails, and `a` beside it is served. */
async function expectRefusals(reader: EngineReader): Promise<void> {
  expect(() => reader.getSync(key('c'))).toThrow(DamageError);
  await expect(reader.get(key('c'))).rejects.toThrow(DamageError);
  await expect(reader.scan(range('a', 'z'))).rejects.toThrow(DamageError);
  await expect(reader.iterate(range('a', 'z'))[Symbol.asyncIterator]().next()).rejects.toThrow(DamageError);
  expect(await reader.scan(range('a', 'b'))).toHaveLength(1);
}

describe.each([MemoryEngine, SimulatedEngine])('the integrity of a $name', (Kind) => {
  it('refuses reads of a condemned range, also after a crash, until it is repaired', async () => {
    const disk = new MemoryDisk();
    const first = new Kind(disk);
    await put(first, 'a', 'c');
    const heard: Damage[] = [];
    first.integrity.onDamage((damage) => heard.push(damage));
    await first.integrity.condemn([range('b', 'd')], 'outvoted');
    expect(heard).toMatchObject([{ reason: 'outvoted', range: range('b', 'd') }]);
    await expectRefusals(first);
    disk.crash();
    await expect(first.integrity.repaired([range('b', 'd')])).rejects.toMatchObject({ code: 'engineClosed' });
    const engine = new Kind(disk);
    await expectRefusals(engine);
    await expect(engine.integrity.verify([range('c', 'x')])).rejects.toThrow(DamageError);
    await engine.deleteRange(range('b', 'd'));
    await put(engine, 'bb');
    await engine.integrity.repaired([range('b', 'd')]);
    expect(engine.integrity.damage).toEqual([]);
    expect((await engine.scan(range('a', 'z'))).map((pair) => String(pair.key))).toEqual(['a', 'bb']);
  });

  it('lets no snapshot show what was damaged while it was open', async () => {
    const engine = new Kind(new MemoryDisk());
    await put(engine, 'a', 'c');
    const before = engine.snapshot();
    await engine.integrity.condemn([range('b', 'd')], 'outvoted');
    const during = engine.snapshot();
    await engine.integrity.repaired([range('b', 'd')]);
    await expectRefusals(before);
    await expectRefusals(during);
  });

  it('repairs damage to a file only after a reopening', async () => {
    const disk = new MemoryDisk();
    const first = new Kind(disk);
    first.integrity.findFileDamage([range('b', 'd')], 'a bad block');
    await first.integrity.repaired([range('b', 'd')]);
    expect(first.integrity).toMatchObject({ needsReopening: true, damage: [{ reason: 'a bad block' }] });
    await first.close();
    const { integrity } = new Kind(disk);
    await integrity.repaired([range('b', 'd')]);
    expect(integrity).toMatchObject({ needsReopening: false, damage: [] });
  });
});
