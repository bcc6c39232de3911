import type { ChangeFileHeader } from '../format/file-content.ts';
import { baseSequenceOf } from '../format/file-names.ts';
import type { ArchiveCatalog } from './archive-catalog.ts';
import { lastReadable, tailLength } from './last-file.ts';

/** The files between two steps of the writer's clock. The times of their marks never fall. */
export interface Era {
  /** The numbers of its first and last file. */
  readonly first: number;
  readonly last: number;
  /** The times of its first and last mark. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** All files as one era. */
export const wholeArchive: Era = {
  first: 1,
  last: Number.POSITIVE_INFINITY,
  fromMs: Number.NEGATIVE_INFINITY,
  toMs: Number.POSITIVE_INFINITY,
};

/** The eras that still have files, the earliest first. Each costs one read. @throws {BackupError} */
export async function erasOf({ files, head: tip, names }: ArchiveCatalog): Promise<Era[]> {
  const earliest = names[0] === undefined ? 1 : baseSequenceOf(names[0]);
  const eras: Era[] = [];
  let header: ChangeFileHeader | undefined = tip;
  for (let last = wholeArchive.last; ;) {
    const toMs = header?.mark.timeMs ?? wholeArchive.toMs;
    const era = header?.era;
    if (era === undefined || era.sequence <= earliest) return [{ ...wholeArchive, last, toMs }, ...eras.reverse()];
    eras.push({ first: era.sequence, last, fromMs: era.fromMs, toMs });
    last = era.sequence - 1;
    const count = Math.min(tailLength, last);
    header = await lastReadable(
      files,
      Array.from({ length: count }, (_, at) => era.sequence - count + at),
    );
  }
}
