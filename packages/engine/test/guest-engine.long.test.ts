import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { getEnvironmentData, Worker } from 'node:worker_threads';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { openClassicLevelEngine } from '../src/classic-level-engine.ts';
import { LevelReader } from '../src/level-reader.ts';
import { hostOf } from '../src/shared-databases.ts';
import { describeEngine } from './engine-contract.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const bytes = (text: string): Uint8Array => Buffer.from(text);

/** A thread that opens databases before this one does. */
class HostThread {
  readonly worker = new Worker(new URL('./host-in-thread.mjs', import.meta.url), { execArgv: [] });

  async do(type: 'open' | 'close' | 'write', path: string, ...pairs: [string, string][]): Promise<void> {
    const done = once(this.worker, 'message');
    this.worker.postMessage({ type, path, pairs });
    await done;
  }
}

const shared = new HostThread();
afterAll(() => shared.worker.terminate());

// This thread does not descend from the host, so the host reads for it.
describeEngine({
  name: 'an engine whose database another thread has open',
  open: () => openBeside(shared),
});

// With a handle of its own a guest is safe as long as the host lives, which this one does.
describeEngine({
  name: 'an engine that reads the database of another thread itself',
  open: () => openBeside(shared, true),
});

/** Opens a database as a guest. With `hasHandle`, this thread passes for a descendant of the host. */
async function openBeside(host: HostThread, hasHandle = false) {
  const path = await makeTemporaryDirectory();
  await host.do('open', path);
  const { lineage } = getEnvironmentData('@flotilla/runtime: addon gate') as { lineage: number[] };
  if (hasHandle) lineage.push(host.worker.threadId + 1);
  const engine = await openClassicLevelEngine({ path }).finally(() => hasHandle && lineage.pop());
  const dispose = async (): Promise<void> => {
    await engine.close();
    await host.do('close', path);
    await rm(path, { recursive: true, force: true });
  };
  return { path, engine, dispose };
}

async function setUp(host: HostThread) {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  await host.do('open', path);
  return { path, guest: await openClassicLevelEngine({ path }) };
}

test('a snapshot stays as it was, whatever the other thread writes', async () => {
  const { path, guest } = await setUp(shared);
  await shared.do('write', path, ['a', '1'], ['b', '1']);
  const snapshot = guest.snapshot();
  expect(String(snapshot.getSync(bytes('a')))).toBe('1');
  await shared.do('write', path, ['a', '2'], ['c', '2']);
  expect(String(guest.getSync(bytes('a')))).toBe('2');
  expect(String(snapshot.getSync(bytes('a')))).toBe('1');
  expect(String(await snapshot.get(bytes('a')))).toBe('1');
  expect((await snapshot.scan({ start: bytes('a') })).map(({ key }) => String(key))).toEqual(['a', 'b']);
  await snapshot.close();
  await guest.close();
  await shared.do('close', path);
});

test.each(['getSync', 'get', 'scan'] as const)(
  'a snapshot does not show a write that comes during its %s',
  async (call) => {
    const { path, engine: guest, dispose } = await openBeside(shared, true);
    await shared.do('write', path, ['a', 'old']);
    const snapshot = guest.snapshot();
    const key = bytes('a');
    let written: Promise<void> | undefined;
    // The thread stands still between the host's answer to `beginRead` and the read, as on a busy machine.
    const method = call === 'scan' ? 'readSlice' : 'getSync';
    const delayed = vi.spyOn(LevelReader.prototype, method).mockImplementation(function (
      this: LevelReader,
      ...args: unknown[]
    ) {
      delayed.mockRestore();
      written = shared.do('write', path, ['a', 'new']);
      while (String(guest.getSync(key)) !== 'new');
      return Reflect.apply(this[method], this, args);
    });
    const value = call === 'scan' ? (await snapshot.scan({ start: key }))[0]?.value : await snapshot[call](key);
    await written;
    expect([String(value), String(guest.getSync(key))]).toEqual(['old', 'new']);
    await snapshot.close();
    await dispose();
  },
);

test('the database stays open for the others when the thread that opened it first closes it', async () => {
  const { path, guest } = await setUp(shared);
  await shared.do('close', path);
  const batch = guest.batch();
  batch.put(bytes('a'), bytes('1'));
  await guest.write(batch, { sync: true });
  await guest.close();
  expect(hostOf(guest.path)).toBeUndefined();
  const next = await openClassicLevelEngine({ path });
  expect(String(next.getSync(bytes('a')))).toBe('1');
  await next.close();
});

test.each(['has closed', 'was terminated'])('the last close ends the database right after a guest %s', async (how) => {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  const engine = await openClassicLevelEngine({ path });
  const guest = new HostThread();
  onTestFinished(async () => void (await guest.worker.terminate()));
  await guest.do('open', path);
  await (how === 'has closed' ? guest.do('close', path) : guest.worker.terminate());
  await engine.close();
  expect(hostOf(engine.path)).toBeUndefined();
});

test('a thread that ends while others need it fails them, and the database can be opened again', async () => {
  const host = new HostThread();
  const { path, guest } = await setUp(host);
  const snapshot = guest.snapshot();
  await host.worker.terminate();
  const batch = guest.batch();
  batch.put(bytes('a'), bytes('1'));
  await expect(guest.write(batch, { sync: false })).rejects.toMatchObject({ code: 'engineClosed', path });
  expect(() => snapshot.getSync(bytes('a'))).toThrow(expect.objectContaining({ code: 'engineClosed' }));
  await guest.close();
  const next = await openClassicLevelEngine({ path });
  expect(next.getSync(bytes('a'))).toBeUndefined();
  await next.close();
});

test('a guest that blocks the thread which would announce the end of the host is failed all the same', async () => {
  const host = new HostThread();
  const { guest } = await setUp(host);
  const ended = host.worker.terminate();
  expect(() => {
    for (;;) guest.getSync(bytes('a'));
  }).toThrow(expect.objectContaining({ code: 'engineClosed' }));
  await ended;
  await guest.close();
});
