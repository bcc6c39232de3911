import { ClassicLevel } from 'classic-level';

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
  const encodings = { keyEncoding: 'view', valueEncoding: 'view' } as const;
  const level: ByteLevel = new ClassicLevel(path, { ...encodings, ...options, multithreading: true });
  await level.open();
  return level;
}
