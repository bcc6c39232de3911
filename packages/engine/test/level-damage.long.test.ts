import {
  appendFileSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { createSeededRandom } from '@flotilla/runtime';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  acceptLevelDamage,
  checkLevelDatabase,
  copyLevelDatabase,
  DamageError,
  openClassicLevelEngine,
} from '../src/index.ts';
import {
  changeFile,
  compactBeside,
  expectedValue,
  filesOf,
  fillDatabase,
  flipBit,
  flipNear,
  heldRuntime,
  hideWrites,
  keyCount,
  keyOf,
  openForTest,
  refusedKeys,
  scratch,
  valueFor,
} from './damaged-database.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const everything = [{ start: new Uint8Array(0) }];
/** A key that only the oldest table has, in a block that is not compressed. */
const oldKey = 101;
let template = '';

beforeAll(async () => {
  template = await makeTemporaryDirectory();
  await fillDatabase(template, true);
});
afterAll(() => rmSync(template, { recursive: true, force: true }));

/** A copy whose tables are below level 0, which an opening may leave unverified. */
async function compactedCopy(): Promise<string> {
  const path = await scratch(template);
  const engine = await openForTest(path);
  await compactBeside(path);
  await engine.close();
  return path;
}

const contentsOf = (path: string) => filesOf(path, /^(?!LOG|verify)/).map((file) => [file, readFileSync(file, 'hex')]);

describe('before the opening', () => {
  test.each([
    ['a table', /\.ldb$/, 16],
    ['the write-ahead log', /\.log$/, 8],
    ['the manifest', /^MANIFEST/, 8],
    ['a small file', /^(CURRENT|SYNCED-LOG|LAST-SAFE-MANIFEST)$/, 8],
  ])(
    'a flipped bit or a zeroed block in %s ends as right data or as a refusal that names the file',
    async (_, pattern, runs) => {
      const random = createSeededRandom(30);
      for (let run = 0; run < runs; run += 1) {
        const path = await scratch(template);
        const files = filesOf(path, pattern);
        const file = files[random.integer(0, files.length)] as string;
        const { size } = statSync(file);
        // A table's filter, index and footer are in its last kilobyte.
        const at = random.integer(run % 4 === 0 ? Math.max(0, size - 1000) : 0, size);
        if (run % 2 === 0) flipBit(file, at, random.integer(0, 8));
        else changeFile(file, (bytes) => bytes.fill(0, at - (at % 4096), Math.min(size, at - (at % 4096) + 4096)));
        const checked = await checkLevelDatabase(path);
        const engine = await openClassicLevelEngine({ path }).catch((error: DamageError) => error);
        const named = engine instanceof DamageError ? engine.damage : engine.integrity!.damage;
        for (const damage of named)
          expect([damage.file, checked[0]?.file].map((each) => basename(each ?? ''))).toEqual([
            basename(file),
            basename(file),
          ]);
        if (engine instanceof DamageError) continue;
        expect((await refusedKeys(engine)).length > 0).toBe(named.length > 0);
        await engine.close();
      }
    },
    60_000,
  );

  test('a damaged log is refused without a change, and accepting the loss keeps what is whole', async () => {
    const path = await scratch(template);
    const [log = ''] = filesOf(path, /\.log$/);
    flipBit(log, statSync(log).size - 100);
    const before = contentsOf(path);
    await expect(openClassicLevelEngine({ path })).rejects.toThrow(
      /\.log is damaged: the record at byte \d+ .* any key may be affected/,
    );
    expect(contentsOf(path)).toEqual(before);
    expect(await acceptLevelDamage(path)).toMatchObject([{ file: log }]);
    expect(existsSync(join(path, 'damaged', basename(log)))).toBe(true);
    expect((await openForTest(path)).getSync(keyOf(5))).toEqual(expectedValue(5));
  });

  test.each([
    ['a log that has lost its last records', (path: string) => truncateSync(filesOf(path, /\.log$/)[0] as string, 0)],
    ['a missing log', (path: string) => rmSync(filesOf(path, /\.log$/)[0] as string)],
    ['a missing table', (path: string) => rmSync(filesOf(path, /\.ldb$/)[0] as string)],
    ['a missing CURRENT', (path: string) => rmSync(join(path, 'CURRENT'))],
  ])('%s is refused', async (_, damage) => {
    const path = await scratch(template);
    damage(path);
    await expect(openClassicLevelEngine({ path })).rejects.toBeInstanceOf(DamageError);
  });

  test.each([
    ['the opening', async () => []],
    ['accepting a loss', acceptLevelDamage],
  ])('a last record of the manifest with an unwritten sector is no damage to %s', async (_, prepare) => {
    const path = await scratch(template);
    const header = Buffer.of(1, 2, 3, 4, 0, 4, 1);
    appendFileSync(filesOf(path, /^MANIFEST/)[0] as string, Buffer.concat([header, Buffer.alloc(1_024)]));
    expect(await checkLevelDatabase(path)).toEqual([]);
    expect(await prepare(path)).toEqual([]);
    expect(await refusedKeys(await openForTest(path))).toEqual([]);
  });

  test('a flipped bit in the log of an earlier version, which kept no SYNCED-LOG, is refused', async () => {
    const path = await scratch(template);
    rmSync(join(path, 'SYNCED-LOG'));
    flipBit(filesOf(path, /\.log$/)[0] as string, 100);
    await expect(openClassicLevelEngine({ path })).rejects.toBeInstanceOf(DamageError);
  });

  test('after a crash, a hole is damage up to the last sync, and the work of a power cut behind it', async () => {
    const path = await scratch();
    const engine = await openForTest(path);
    for (const [number, sync] of [false, true, false].entries()) {
      const batch = engine.batch();
      batch.put(keyOf(number), Buffer.alloc(10_000, 1));
      await engine.write(batch, { sync });
    }
    const openWithHole = async (at: number) => {
      const crashed = await scratch(path);
      changeFile(filesOf(crashed, /\.log$/)[0] as string, (bytes) => bytes.fill(0, at, at + 4096));
      return openForTest(crashed);
    };
    await expect(openWithHole(4096)).rejects.toBeInstanceOf(DamageError);
    await expect(openWithHole(12_288)).rejects.toBeInstanceOf(DamageError);
    expect((await openWithHole(24_576)).getSync(keyOf(1))).toHaveLength(10_000);
  });

  test('a database without a usable manifest is rebuilt from its tables, on a copy that leaves the original as it is', async () => {
    const path = await scratch(template);
    flipBit(filesOf(path, /^MANIFEST/)[0] as string, 20);
    const before = contentsOf(path);
    const copy = await scratch();
    await copyLevelDatabase(path, copy);
    await acceptLevelDamage(copy);
    expect(await refusedKeys(await openForTest(copy))).toEqual([]);
    expect(contentsOf(path)).toEqual(before);
  });

  test('a damaged Bloom filter costs no key', async () => {
    const path = await scratch(template);
    const [table = ''] = filesOf(path, /\.ldb$/);
    changeFile(table, (bytes) => {
      const meta = bytes.indexOf('filter.leveldb');
      bytes.fill(0, meta - 700, meta - 300);
    });
    expect(await checkLevelDatabase(path)).toMatchObject([{ reason: expect.stringContaining('Bloom filter') }]);
    expect(await refusedKeys(await openForTest(path))).toEqual([]);
  });
});

describe('a damaged block', () => {
  test('stays refused across compactions and restarts, until its keys are written again', async () => {
    const path = await scratch(template);
    const file = flipNear(path, oldKey, 5);
    const first = await openForTest(path);
    const refused = await refusedKeys(first);
    expect(refused).toContain(oldKey);
    expect(refused.length).toBeLessThan(40);
    expect(() => first.getSync(keyOf(oldKey))).toThrow(`${file} is damaged: the block at byte`);
    await compactBeside(path);
    await first.close();

    const engine = await openForTest(path);
    expect(await refusedKeys(engine)).toEqual(refused);
    const range = engine.integrity.damage[0]!.range!;
    const snapshot = engine.snapshot();
    await engine.deleteRange(range);
    const batch = engine.batch();
    for (const number of refused.filter(expectedValue)) batch.put(keyOf(number), expectedValue(number)!);
    await engine.write(batch, { sync: true });
    await engine.integrity.repaired([range]);
    expect(await refusedKeys(engine)).toEqual([]);
    await expect(snapshot.get(keyOf(oldKey))).rejects.toBeInstanceOf(DamageError);
    await snapshot.close();
    await engine.close();
    expect(await checkLevelDatabase(path)).toEqual([]);
    expect(existsSync(join(path, 'damaged'))).toBe(false);
  });

  test('in a table that the opening left out is found by the first read that depends on it', async () => {
    const path = await compactedCopy();
    // The byte before a key's sequence number says that the entry is a put; flipped, it says delete.
    flipNear(path, oldKey, -8);
    const engine = await openClassicLevelEngine({ path, verifyBytesAtOpen: 0, awaitsScrub: true });
    expect(engine.integrity!.damage).toEqual([]);
    expect(() => engine.getSync(keyOf(oldKey))).toThrow(DamageError);
    expect((await refusedKeys(engine)).length).toBeLessThan(40);
    await engine.close();
  });

  test('in a table that the opening left out is found without a read once the scrub begins, even at a rate of 0', async () => {
    const path = await compactedCopy();
    const file = flipNear(path, oldKey, -8);
    const { integrity } = await openForTest(path, { verifyBytesAtOpen: 0, awaitsScrub: true });
    const heard = new Promise((resolve) => integrity.onDamage(resolve));
    integrity.scrub({ runtime: heldRuntime().runtime, bytesPerSecond: 0 });
    expect(await heard).toMatchObject({ file });
  });

  test('in level 0 is found by the first read too, although the tables there overlap', async () => {
    const path = await scratch();
    // Each opening makes a table of the writes before it.
    for (const numbers of [[0, 200], [5, 10], []]) {
      const engine = await openClassicLevelEngine({ path });
      const batch = engine.batch();
      for (const number of numbers) batch.put(keyOf(number), valueFor(number, 0));
      await engine.write(batch, { sync: false });
      await engine.close();
    }
    flipNear(path, 200, -8);
    const engine = await openForTest(path, { verifyBytesAtOpen: 0, awaitsScrub: true });
    expect(engine.integrity.damage).toEqual([]);
    expect(() => engine.getSync(keyOf(200))).toThrow(DamageError);
  });

  test('in a replaced table that the opening left out is found before anything is called verified', async () => {
    const path = await compactedCopy();
    const damaged = flipNear(await scratch(template), oldKey, 5);
    mkdirSync(join(path, 'verify'), { recursive: true });
    copyFileSync(damaged, join(path, 'verify', '900000.ldb'));
    const { integrity } = await openForTest(path, { verifyBytesAtOpen: 0, awaitsScrub: true });
    expect(integrity.damage).toEqual([]);
    await expect(integrity.verify([{ start: keyOf(oldKey) }])).rejects.toBeInstanceOf(DamageError);
  });

  test('is looked for in all tables at the opening when the process before ended with unverified ones', async () => {
    const path = await compactedCopy();
    flipNear(path, oldKey, -9, 6);
    const engine = await openClassicLevelEngine({ path, verifyBytesAtOpen: 0, awaitsScrub: true });
    const wasMarked = existsSync(join(path, 'UNVERIFIED'));
    await engine.close();
    expect([wasMarked, existsSync(join(path, 'UNVERIFIED'))]).toEqual([true, false]);
    const crashed = await compactedCopy();
    flipNear(crashed, oldKey, -9, 6);
    writeFileSync(join(crashed, 'UNVERIFIED'), '');
    const { integrity } = await openForTest(crashed, { verifyBytesAtOpen: 0, awaitsScrub: true });
    expect([integrity.damage.length, integrity.needsReopening]).toEqual([1, false]);
  });

  test('that appears while the database is open is not served, and not repairable until the next opening', async () => {
    const path = await scratch(template);
    const engine = await openForTest(path);
    const heard = new Promise((resolve) => engine.integrity.onDamage(resolve));
    const file = flipNear(path, oldKey, 5);
    expect(() => engine.getSync(keyOf(oldKey))).toThrow(file);
    expect(await heard).toMatchObject({ file });
    await engine.integrity.repaired(everything);
    expect(engine.integrity.needsReopening).toBe(true);
    expect(await refusedKeys(engine)).toContain(oldKey);
  });

  test('is found by a verification of its range, and of no other', async () => {
    const path = await scratch(template);
    const { integrity } = await openForTest(path);
    flipNear(path, oldKey, -8);
    await integrity.verify([{ start: keyOf(200), end: keyOf(keyCount) }]);
    await expect(integrity.verify([{ start: keyOf(0), end: keyOf(200) }])).rejects.toBeInstanceOf(DamageError);
  });

  test.runIf(process.platform === 'linux')('that another program has written is found at once', async () => {
    const path = await scratch(template);
    const { integrity } = await openForTest(path);
    const { runtime, pauses } = heldRuntime();
    integrity.scrub({ runtime, bytesPerSecond: 0 });
    await vi.waitFor(() => expect(pauses).toHaveLength(1), 20_000);
    const heard = new Promise((resolve) => integrity.onDamage(resolve));
    const file = flipNear(path, oldKey, -8);
    expect(await heard).toMatchObject({ file });
  });

  test('is found by the scrub, which keeps to its rate', async () => {
    const path = await scratch(template);
    const engine = await openForTest(path);
    const { integrity } = engine;
    const { runtime, pauses, pass } = heldRuntime();
    flipNear(path, oldKey, -8);
    integrity.scrub({ runtime, bytesPerSecond: 7_777 });
    let pausedMs = 0;
    await vi.waitFor(
      () => {
        for (const { ms } of pauses) if (ms % 1000 !== 0) pausedMs += ms;
        pass();
        expect(integrity.stats.scrubPasses).toBeGreaterThan(0);
      },
      { timeout: 20_000, interval: 5 },
    );
    expect(pausedMs).toBeGreaterThan((integrity.stats.scrubbedBytes / 7_777) * 500);
    expect(await refusedKeys(engine)).toContain(oldKey);
  });
});

describe('damage that a compaction has copied under a valid checksum', () => {
  async function launder(distance: number, bit: number) {
    hideWrites();
    const path = await scratch(template);
    const engine = await openForTest(path);
    const { runtime, pauses, pass } = heldRuntime();
    engine.integrity.scrub({ runtime, bytesPerSecond: 0 });
    await vi.waitFor(() => expect(pauses).toHaveLength(1), 20_000);
    const file = flipNear(path, oldKey, distance, bit);
    await compactBeside(path);
    expect(existsSync(file)).toBe(false);
    return { path, engine, pass };
  }

  test('is found in the table that the compaction has replaced', async () => {
    const { engine, pass } = await launder(-8, 0);
    const heard = new Promise((resolve) => engine.integrity.onDamage(resolve));
    pass();
    await heard;
    const refused = await refusedKeys(engine);
    expect(refused).toContain(oldKey);
    expect(refused.length).toBeLessThan(40);
  });

  test('is found after a crash too', async () => {
    const { path } = await launder(-8, 0);
    const crashed = await scratch();
    cpSync(path, crashed, { recursive: true });
    expect(await refusedKeys(await openForTest(crashed))).toContain(oldKey);
  });

  test('condemns the whole database when it has a sequence number from the future', async () => {
    const { path, engine } = await launder(-2, 0);
    await expect(engine.integrity.verify([{ start: keyOf(0) }])).rejects.toThrow('a compaction has spread the damage');
    await engine.close();
    await expect(openClassicLevelEngine({ path })).rejects.toThrow('any key may be affected');
  });
});
