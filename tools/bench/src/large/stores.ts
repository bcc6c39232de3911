import { createRequire } from 'node:module';
import { createRawClient } from 'flotilla/client';
import type { Runtime } from 'flotilla/runtime';
import { GrpcSchedulerClient } from 'flotilla/scheduler-client';
import type { KeyValueStore } from './phase.ts';

/** What the large suite's driver opens. */
export type StoreTarget =
  /** `entryUrl` is that of the package `flotilla`, of this checkout or of another. */
  | { readonly type: 'open'; readonly entryUrl: string; readonly directory: string }
  | { readonly type: 'level'; readonly directory: string }
  | { readonly type: 'cluster'; readonly addresses: readonly string[] };

interface Flotilla {
  open(directory: string): Promise<Pick<KeyValueStore, 'put'> & { readonly bytes: Pick<KeyValueStore, 'get'> }>;
}

interface PlainLevel {
  open(): Promise<void>;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  batch(operations: readonly LevelPut[]): Promise<void>;
}

interface LevelPut {
  readonly type: 'put';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

const mib = 1024 * 1024;

/** Opens the target with its default settings. Nothing closes it: the suite kills the process, to measure a restart after a crash. */
export async function openStore(target: StoreTarget, runtime: Runtime): Promise<KeyValueStore> {
  if (target.type === 'level') return openPlainLevel(target.directory);
  if (target.type === 'cluster') {
    const schedulerClient = await GrpcSchedulerClient.connect({ endpoints: target.addresses, runtime });
    return createRawClient({ schedulerClient, runtime });
  }
  const database = await ((await import(target.entryUrl)) as Flotilla).open(target.directory);
  return { put: (key, value) => database.put(key, value), get: (key) => database.bytes.get(key) };
}

/** The engine's own copy of classic-level, with the engine's sizes. The puts of one turn share a batch, which is not synced. */
async function openPlainLevel(directory: string): Promise<KeyValueStore> {
  const { ClassicLevel } = createRequire(import.meta.resolve('@flotilla/engine'))('classic-level') as {
    readonly ClassicLevel: new (directory: string, options: object) => PlainLevel;
  };
  const level = new ClassicLevel(directory, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    cacheSize: 64 * mib,
    writeBufferSize: 64 * mib,
    maxFileSize: 8 * mib,
  });
  await level.open();
  let puts: LevelPut[] = [];
  let written: Promise<void> | undefined;
  const writeSoon = async (): Promise<void> => {
    await new Promise((resolve) => setImmediate(resolve));
    const batch = puts;
    puts = [];
    written = undefined;
    await level.batch(batch);
  };
  return {
    get: (key) => level.get(key),
    put(key, value) {
      puts.push({ type: 'put', key, value });
      written ??= writeSoon();
      return written;
    },
  };
}
