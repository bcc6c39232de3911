import { describe, expect, test } from 'vitest';
import type { Level } from '../src/level.ts';
import { LevelWriteQueue } from '../src/level-write-queue.ts';
import { OperationBatch } from '../src/write-batch.ts';

interface WrittenGroup {
  readonly operations: string[];
  readonly sync: boolean;
}

/** A database whose writes end when the test says so. */
class ManualLevel {
  readonly location = '/nowhere';
  readonly groups: WrittenGroup[] = [];
  #pending: { resolve: () => void; reject: (error: Error) => void } | undefined;

  batch() {
    const operations: string[] = [];
    return {
      get length() {
        return operations.length;
      },
      put: (key: Uint8Array) => operations.push(`put ${Buffer.from(key)}`),
      del: (key: Uint8Array) => operations.push(`delete ${Buffer.from(key)}`),
      write: ({ sync }: { sync: boolean }) => {
        expect(this.#pending).toBeUndefined();
        this.groups.push({ operations, sync });
        return new Promise<void>((resolve, reject) => {
          this.#pending = { resolve, reject };
        });
      },
    };
  }

  /** Ends the write under way, and lets what follows begin. */
  async end(error?: Error): Promise<void> {
    await settle();
    const pending = this.#pending;
    this.#pending = undefined;
    if (error === undefined) pending?.resolve();
    else pending?.reject(error);
    await settle();
  }
}

/** Lets everything run that waits for promises alone. */
async function settle(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
}

const batchOf = (key: string, size = 1): OperationBatch => {
  const batch = new OperationBatch();
  batch.put(Buffer.from(key), new Uint8Array(size));
  return batch;
};

const setUp = () => {
  const level = new ManualLevel();
  return { level, queue: new LevelWriteQueue(level as unknown as Level, { syncOlderLogs: async () => {} }) };
};

test('has one write under way, and joins what queues up behind it in order', async () => {
  const { level, queue } = setUp();
  const done: string[] = [];
  const write = (key: string, sync: boolean) => queue.write(batchOf(key), { sync }).then(() => done.push(key));
  void write('a', false);
  await settle();
  void write('b', false);
  void write('c', true);
  void write('d', false);
  await settle();
  expect(level.groups).toEqual([{ operations: ['put a'], sync: false }]);
  expect(done).toEqual([]);
  await level.end();
  expect(done).toEqual(['a']);
  await level.end();
  expect(level.groups.slice(1)).toEqual([
    { operations: ['delete '], sync: true },
    { operations: ['put b', 'put c', 'put d'], sync: true },
  ]);
});

test("where LevelDB's sync stops at the disk's cache, that is emptied before a synced write begins and before it resolves", async () => {
  const level = new ManualLevel();
  const steps: string[] = [];
  const note = (step: string) => async () => void steps.push(`${step} after write ${level.groups.length}`);
  const files = { syncOlderLogs: note('older logs'), flushDiskCache: note('cache') };
  const queue = new LevelWriteQueue(level as unknown as Level, files);
  void queue.write(batchOf('a'), { sync: false });
  await level.end();
  void queue.write(batchOf('b'), { sync: true }).then(note('resolved'));
  await level.end();
  await level.end();
  expect(steps).toEqual([
    'older logs after write 2',
    'cache after write 2',
    'cache after write 3',
    'resolved after write 3',
  ]);
});

test('a synced write waits while no file can be opened, and later writes go on', async () => {
  const level = new ManualLevel();
  let attempts = 0;
  const syncOlderLogs = async () => {
    if (++attempts === 1) throw new Error('EMFILE: too many open files, scandir');
  };
  const queue = new LevelWriteQueue(level as unknown as Level, { syncOlderLogs });
  void queue.write(batchOf('a'), { sync: false });
  await level.end();
  const synced = queue.write(new OperationBatch(), { sync: true });
  await level.end();
  await synced;
  expect(attempts).toBe(2);
  expect(() => queue.checkFailure()).not.toThrow();
});

test('a group takes no batch more once it is large', async () => {
  const { level, queue } = setUp();
  for (const key of ['a', 'b', 'c', 'd']) void queue.write(batchOf(key, 2 * 1024 * 1024), { sync: false });
  for (let turn = 0; turn < 4; turn += 1) await level.end();
  expect(level.groups.map((group) => group.operations.length)).toEqual([1, 1, 1, 1]);
  void queue.write(batchOf('large', 20 * 1024 * 1024), { sync: false });
  await settle();
  expect(level.groups.at(-1)?.operations).toEqual(['put large']);
  await level.end();
  await queue.drained();
});

test('an empty batch that asks for a sync gets one', async () => {
  const { level, queue } = setUp();
  void queue.write(new OperationBatch(), { sync: true });
  await settle();
  expect(level.groups).toEqual([{ operations: ['delete '], sync: true }]);
});

test('an empty batch that syncs earlier writes costs one sync, and the older logs are synced after it', async () => {
  const level = new ManualLevel();
  const steps: string[] = [];
  const syncOlderLogs = async () => void steps.push(`older logs after write ${level.groups.length}`);
  const queue = new LevelWriteQueue(level as unknown as Level, { syncOlderLogs });
  void queue.write(batchOf('a'), { sync: false });
  await level.end();
  void queue.write(new OperationBatch(), { sync: true }).then(() => steps.push('resolved'));
  await level.end();
  expect(level.groups.slice(1)).toEqual([{ operations: ['delete '], sync: true }]);
  expect(steps).toEqual(['older logs after write 2', 'resolved']);
});

test('after a failure nothing is written again', async () => {
  const { level, queue } = setUp();
  const outcomes: unknown[] = [];
  const write = (key: string) =>
    queue.write(batchOf(key), { sync: true }).then(
      () => outcomes.push('done'),
      (error: { code: string }) => outcomes.push(error.code),
    );
  void write('a');
  void write('b');
  await settle();
  void write('c');
  await level.end(
    Object.assign(new Error('IO error: /x/000003.log: No space left on device'), { code: 'LEVEL_IO_ERROR' }),
  );
  void write('d');
  await settle();
  expect(outcomes).toEqual(['diskFull', 'diskFull', 'engineFailed', 'engineFailed']);
  expect(level.groups).toHaveLength(1);
  await queue.drained();
});

describe('a write that nobody waits for', () => {
  const never = new Promise<void>(() => {});

  test('is held back until it is due, and takes along what came meanwhile', async () => {
    const { level, queue } = setUp();
    let begin = (): void => {};
    const due = new Promise<void>((resolve) => {
      begin = resolve;
    });
    void queue.write(batchOf('a'), { sync: false, due });
    await settle();
    void queue.write(batchOf('b'), { sync: true, due: never });
    await settle();
    expect(level.groups).toEqual([]);
    begin();
    await settle();
    expect(level.groups).toEqual([{ operations: ['put a', 'put b'], sync: true }]);
  });

  test('goes with one that somebody waits for, and stays in its place', async () => {
    const { level, queue } = setUp();
    void queue.write(batchOf('a'), { sync: false, due: never });
    await settle();
    void queue.write(batchOf('b'), { sync: false });
    await settle();
    expect(level.groups).toEqual([{ operations: ['put a', 'put b'], sync: false }]);
  });

  test('goes once there is much of it, or the database is being closed', async () => {
    const { level, queue } = setUp();
    for (const key of ['a', 'b']) void queue.write(batchOf(key, 512 * 1024), { sync: false, due: never });
    await level.end();
    expect(level.groups.flatMap(({ operations }) => operations)).toEqual(['put a', 'put b']);
    void queue.write(batchOf('c'), { sync: false, due: never });
    const drained = queue.drained();
    await level.end();
    await drained;
    expect(level.groups.flatMap(({ operations }) => operations)).toEqual(['put a', 'put b', 'put c']);
  });
});

test('a large batch is handed over in several turns, and written as one', async () => {
  const level = new ManualLevel();
  const batch = new OperationBatch();
  for (let index = 0; index < 20_000; index += 1) batch.delete(Buffer.from(String(index)));
  const written = new LevelWriteQueue(level, { syncOlderLogs: async () => {} }).write(batch, { sync: true });
  let turns = 0;
  for (; level.groups.length === 0; turns += 1) await settle();
  await level.end();
  await written;
  expect(turns).toBeGreaterThan(3);
  expect(level.groups.map(({ operations }) => operations.length)).toEqual([20_000]);
});
