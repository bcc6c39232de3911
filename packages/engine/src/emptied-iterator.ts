// An iterator of classic-level keeps a copy of the last pairs that it has read until the garbage collector finds the iterator, and does not
// tell the collector how large they are. A long scan uses an iterator for each page, so that hundreds of mebibytes would wait for that.
import type { LevelIterator } from './level.ts';

/** Fewer bytes are not worth another call into the thread pool. */
const maxKeptBytes = 32 * 1024;
/** What the addon keeps for a pair beside its key and value. */
const bytesPerPair = 96;

/** The iterator, which gives back the memory of a large page before it closes. */
export function emptiedAtClose(iterator: LevelIterator & { seek(key: Uint8Array): void }): LevelIterator {
  /** The last key of the page that the addon keeps, if that page is large. */
  let lastKey: Uint8Array | undefined;
  return {
    async nextv(size) {
      const pairs = await iterator.nextv(size);
      let bytes = 0;
      for (const { 0: key, 1: value } of pairs) bytes += bytesPerPair + key.length + (value?.length ?? 0);
      if (bytes > 0) lastKey = bytes > maxKeptBytes && pairs.length > 1 ? pairs.at(-1)?.[0] : undefined;
      return pairs;
    },
    async close() {
      try {
        if (lastKey === undefined) return;
        // The last pair is read again. The next one may lie behind any number of deleted keys, and at the end nothing is read.
        iterator.seek(lastKey);
        await iterator.nextv(1);
      } catch {
        // The pairs have been read, and only the memory stays.
      } finally {
        await iterator.close();
      }
    },
  };
}
