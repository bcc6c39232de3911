import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MemoryDisk } from '../src/memory-disk.ts';
import { SimulatedEngine } from '../src/simulated-engine.ts';
import { OperationBatch } from '../src/write-batch.ts';
import { describeEngine } from './engine-contract.ts';

describeEngine({
  name: 'SimulatedEngine',
  open: async () => {
    const engine = new SimulatedEngine(new MemoryDisk());
    return { engine, dispose: () => engine.close() };
  },
});

const keys = ['a', 'b', 'c', 'd'].map((key) => Buffer.from(key));
const steps = fc.array(
  fc.oneof(
    { weight: 5, arbitrary: fc.record({ write: fc.nat(3), isAwaited: fc.boolean() }) },
    { weight: 2, arbitrary: fc.constant('scan' as const) },
    fc.constant('snapshot' as const),
  ),
  { maxLength: 40 },
);

/** Plays writes, some without waiting for them, while scans and snapshots read a slow disk. Returns what read wrongly. */
async function play(
  engine: SimulatedEngine,
  disk: MemoryDisk,
  history: typeof steps extends fc.Arbitrary<infer T> ? T : never,
) {
  let turns = 0;
  const read = async (): Promise<void> => {
    turns = (turns + 7) % 11;
    for (let turn = 0; turn < turns; turn += 1) await new Promise((resolve) => setImmediate(resolve));
  };
  disk.faults = { read };
  const wrong: string[] = [];
  const written = new Map<string, number>();
  const reads: Promise<void>[] = [];
  const textOf = (pairs: readonly { key: Uint8Array; value: Uint8Array }[]): string =>
    pairs.map(({ key, value }) => `${Buffer.from(key)}${value[0]}`).join(' ');
  const expected = (): string =>
    [...written]
      .sort()
      .map((pair) => pair.join(''))
      .join(' ');
  const expectLater = (found: Promise<{ key: Uint8Array; value: Uint8Array }[]>): void => {
    const now = expected();
    reads.push(
      found.then((pairs) => {
        if (textOf(pairs) !== now) wrong.push(`${textOf(pairs)} instead of ${now}`);
      }),
    );
  };
  for (const [position, step] of history.entries()) {
    if (step === 'scan') expectLater(engine.scan({ start: Buffer.of(0) }));
    else if (step === 'snapshot') {
      const snapshot = engine.snapshot();
      const later = Promise.all(reads).then(() => snapshot.scan({ start: Buffer.of(0) }));
      expectLater(later.finally(() => snapshot.close()));
    } else {
      const key = keys[step.write] as Buffer;
      const batch = engine.batch();
      batch.put(key, Buffer.of(position));
      written.set(String(key), position);
      const write = engine.write(batch, { sync: false });
      if (step.isAwaited) await write;
    }
    for (const key of keys) {
      const found = engine.getSync(key)?.[0];
      if (found !== written.get(String(key))) wrong.push(`${key} reads ${found}`);
    }
  }
  await Promise.all(reads);
  return wrong;
}

test('whatever is read shows all writes that were begun before, and no later ones', async () => {
  await fc.assert(
    fc.property(steps, async (history) => {
      const disk = new MemoryDisk();
      expect(await play(new SimulatedEngine(disk), disk, history)).toEqual([]);
    }),
    { numRuns: 200 },
  );
});

test('the simulated disk brings old values back when writes do not wait for snapshots', async () => {
  const wrong: string[] = [];
  for (const history of await fc.sample(steps, { numRuns: 200, seed: 1 })) {
    const disk = new MemoryDisk();
    const engine = new SimulatedEngine(disk);
    engine.epochs.settled = async () => {};
    wrong.push(...(await play(engine, disk, history)));
  }
  expect(wrong).not.toEqual([]);
});

test('a power cut at any step keeps no synced write without all writes before it', async () => {
  const keyOf = (position: number) => Buffer.of(1, position);
  const writes = fc.array(fc.record({ sync: fc.nat(3).map((n) => n === 0), isAwaited: fc.boolean() }), {
    minLength: 12,
    maxLength: 30,
  });
  await fc.assert(
    fc.property(writes, async (history) => {
      const disk = new MemoryDisk();
      const engine = new SimulatedEngine(disk);
      const allKeys = history.map((_, position) => keyOf(position));
      const holes: string[] = [];
      disk.watch = (step) => {
        for (const values of disk.possibleCrashes(allKeys)) {
          const claim = history.findLastIndex(({ sync }, position) => sync && values[position] !== undefined);
          const lost = values.indexOf(undefined);
          if (lost >= 0 && lost < claim) holes.push(`at "${step}" write ${claim} may survive without write ${lost}`);
        }
      };
      for (const [position, { sync, isAwaited }] of history.entries()) {
        const batch = engine.batch();
        batch.put(keyOf(position), Buffer.of(1));
        const written = engine.write(batch, { sync });
        if (isAwaited) await written;
        if (isAwaited && sync) expect(disk.durable(keyOf(position))).toBeDefined();
      }
      await engine.close();
      expect(holes).toEqual([]);
    }),
    { numRuns: 100, seed: 1 },
  );
});

test('a sync of the simulated disk covers only the newer of its two log files', async () => {
  const disk = new MemoryDisk();
  const write = (key: Buffer, value: string) => {
    const batch = new OperationBatch();
    batch.put(key, Buffer.from(value));
    disk.write(batch);
  };
  const [a, b] = keys as [Buffer, Buffer];
  const durable = () => [a, b].map((key) => disk.durable(key)?.toString());
  write(a, 'older');
  write(b, 'older');
  disk.switchLog();
  write(b, 'newer');
  await disk.sync();
  expect(durable()).toEqual([undefined, 'newer']);
  await disk.syncOlderLog();
  expect(durable()).toEqual(['older', 'newer']);
});
