import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '@flotilla/runtime';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Engine, LogEngine, NodeLogDisk, openClassicLevelEngine } from '../src/index.ts';

const engines = {
  LevelDB: (path: string): Promise<Engine> => openClassicLevelEngine({ path, writeBufferBytes: 64 * 1024 }),
  'a raft log': async (path: string): Promise<Engine> =>
    new LogEngine(new NodeLogDisk(path, systemClock), { segmentBytes: 64 * 1024, extentBytes: 16 * 1024 }),
};

async function opened(kind: keyof typeof engines) {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-lost-'));
  const path = join(root, 'database');
  const engine = await engines[kind](path);
  onTestFinished(() => engine.close().finally(() => rmSync(root, { recursive: true, force: true })));
  await put(engine, 10);
  return { engine, path };
}

function put(engine: Engine, bytes: number): Promise<void> {
  const batch = engine.batch();
  batch.put(Buffer.from('key'), Buffer.alloc(bytes, 1));
  return engine.write(batch, { sync: true });
}

describe.skipIf(process.platform === 'win32')('files that go while they are open', () => {
  test.each([
    ['LevelDB', /^\d+\.log$/],
    ['LevelDB', /^MANIFEST/],
    ['LevelDB', /^CURRENT$/],
    ['a raft log', /^\d+/],
  ] as const)('%s names a deleted file %s', async (kind, pattern) => {
    const { engine, path } = await opened(kind);
    const file = join(path, readdirSync(path).find((name) => pattern.test(name)) ?? 'none');
    rmSync(file);
    expect(engine.findLoss?.()).toMatchObject({ code: 'filesLost', message: expect.stringContaining('deleted') });
    expect(existsSync(file)).toBe(false);
  });

  test.each(['LevelDB', 'a raft log'] as const)('%s tells its directory from a copy in its place', async (kind) => {
    const { engine, path } = await opened(kind);
    renameSync(path, `${path}.old`);
    cpSync(`${path}.old`, path, { recursive: true });
    expect(engine.findLoss?.()).toMatchObject({ code: 'filesLost', message: expect.stringContaining('replaced') });
  });

  test.each(['before', 'after'])(
    'a raft log notices an older copy over its file, with a look %s the lost record',
    async (when) => {
      const { engine, path } = await opened('a raft log');
      const file = join(path, readdirSync(path).find((name) => /^\d+\.log/.test(name)) ?? 'none');
      const copy = readFileSync(file);
      if (when === 'before') expect(engine.findLoss?.()).toBeUndefined();
      await put(engine, 10);
      if (when === 'after') expect(engine.findLoss?.()).toBeUndefined();
      writeFileSync(file, copy);
      await put(engine, 10);
      expect(engine.findLoss?.()).toMatchObject({ code: 'filesLost', message: expect.stringContaining('overwritten') });
    },
  );

  test.each(['LevelDB', 'a raft log'] as const)('%s takes no file that it removes itself for a loss', async (kind) => {
    const { engine, path } = await opened(kind);
    const first = readdirSync(path).filter((name) => /^\d+/.test(name));
    for (let round = 0; round < 30; round += 1) {
      await put(engine, 20_000);
      expect(engine.findLoss?.()).toBeUndefined();
    }
    expect(first.filter((name) => !existsSync(join(path, name)))).not.toEqual([]);
  });
});
