// LevelDB removes the tables that a compaction has replaced at the end of that compaction, but not if a read is under way just then. It
// looks again only after its next flush or compaction. Until then a small database has all its data twice, on the disk and mapped.
import type { ReclaimFiles } from './reclaim-files.ts';

const leastBytes = 8 * 1024 * 1024;

/** Finds out whether replaced tables have stayed. */
export class LeftTables {
  #liveBytes: number | undefined;
  #otherBytes = 0;

  /** The bytes of the tables that have stayed, or 0 if they are few. To be asked every few seconds. */
  async measure(files: Pick<ReclaimFiles, 'levelBytes' | 'tableFileBytes'>): Promise<number> {
    const liveBytes = files.levelBytes().reduce((sum, bytes) => sum + bytes, 0);
    const hasChanged = liveBytes !== this.#liveBytes;
    if (!hasChanged && this.#otherBytes < leastBytes) return 0;
    const otherBytes = ((await files.tableFileBytes?.()) ?? liveBytes) - liveBytes;
    // The output of a compaction that is under way is in no level either, but it grows.
    const areLeft = !hasChanged && otherBytes === this.#otherBytes;
    this.#liveBytes = liveBytes;
    this.#otherBytes = otherBytes;
    return areLeft ? otherBytes : 0;
  }

  /** To be called after a flush. Files that have outlasted the flush are not reported again before the levels have changed. */
  forget(): void {
    this.#otherBytes = 0;
  }
}
