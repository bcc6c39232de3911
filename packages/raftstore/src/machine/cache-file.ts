import { createHash } from 'node:crypto';
import { open, rename, rm } from 'node:fs/promises';
import { type Engine, machineCacheKey } from '@flotilla/engine';
import { type Logger, readIfThere, removeIfThere, syncFile } from '@flotilla/runtime';
import type { MachineCache } from './region-machine.ts';

/** Where the file lies, and which database has its digest. */
export interface CacheFileOptions {
  readonly path: string;
  readonly regionId: number;
  readonly kvEngine: Engine;
  readonly logger: Logger;
  /** Whether the machine that the cache was given to is still the region's. */
  readonly isCurrent: () => boolean;
}

/**
 * A machine's cache as a file, which counts only while the kv database has its digest. The digest is written behind the records that the
 * file describes, and is deleted by the batch with which a replica gives up its data. So a file that is damaged, torn, ahead of the
 * database or made from other data is never used.
 */
export class CacheFile implements MachineCache {
  readonly #options: CacheFileOptions;

  constructor(options: CacheFileOptions) {
    this.#options = options;
  }

  async read(): Promise<Uint8Array | undefined> {
    const { kvEngine, logger, path, regionId } = this.#options;
    const digest = kvEngine.getSync(machineCacheKey(regionId));
    try {
      const bytes = digest === undefined ? undefined : await readIfThere(path);
      if (digest !== undefined && bytes !== undefined && createHash('sha256').update(bytes).digest().equals(digest))
        return bytes;
      await removeIfThere(path);
    } catch (error) {
      logger.warn('the cache of a machine cannot be read, so its records are read instead', { path, error });
    }
    return undefined;
  }

  async write(pieces: readonly Uint8Array[]): Promise<void> {
    const { isCurrent, kvEngine, logger, path, regionId } = this.#options;
    const draft = `${path}.tmp`;
    try {
      const batch = kvEngine.batch();
      batch.put(machineCacheKey(regionId), await writePieces(draft, pieces));
      if (isCurrent()) await kvEngine.write(batch, { sync: true });
      await (isCurrent() ? rename(draft, path) : rm(draft));
    } catch (error) {
      if (isCurrent())
        logger.warn('the cache of a machine cannot be written, so the next start takes longer', { path, error });
      await rm(draft, { force: true }).catch(() => {});
    }
  }
}

/** Resolves with the digest of the file. */
async function writePieces(path: string, pieces: readonly Uint8Array[]): Promise<Uint8Array> {
  const hash = createHash('sha256');
  const file = await open(path, 'w', 0o600);
  try {
    for (const piece of pieces) {
      hash.update(piece);
      await file.appendFile(piece);
    }
  } finally {
    await file.close();
  }
  await syncFile(path);
  return hash.digest();
}
