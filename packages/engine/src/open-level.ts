import { isMainThread } from 'node:worker_threads';
import { notLoadedError } from '@flotilla/runtime';
import { ClassicLevel } from 'classic-level';
import { EngineError } from './engine-error.ts';
import { gateCalls } from './gated-calls.ts';

/** Options of LevelDB. A database has the options of the user who opened it first. */
export interface LevelOptions {
  readonly createIfMissing: boolean;
  readonly cacheSize: number;
  readonly writeBufferSize: number;
  readonly maxFileSize: number;
}

/** LevelDB with bytes for keys and values. */
export type ByteLevel = ClassicLevel<Uint8Array, Uint8Array>;

/** A database opens by itself in the turn after it is made, so that it is made with all options. */
export async function openLevel(path: string, options: Partial<LevelOptions>): Promise<ByteLevel> {
  requireAddon();
  const encodings = { keyEncoding: 'view', valueEncoding: 'view' } as const;
  const level: ByteLevel = new ClassicLevel(path, { ...encodings, ...options, multithreading: true });
  if (!isMainThread) gateCalls(level);
  await level.open();
  return level;
}

/** The package loads its addons at their first use. One that is missing has to fail the opening, and not a write. */
function requireAddon(): void {
  try {
    if (typeof ClassicLevel !== 'function') throw new Error('classic-level is empty');
  } catch (cause) {
    const { message } = notLoadedError("the storage engine's native addon", cause);
    throw new EngineError('engineIo', message, undefined, { cause });
  }
}
