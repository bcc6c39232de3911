// Makes a damaged table harmless. A damaged block would stop every compaction that meets it, or be copied under a new, valid checksum.
// So the block is replaced by an empty one of the same size, which leaves the manifest right. The block's keys are then missing, and older
// versions of them show again, which is why their range has to be recorded as damaged first.
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { makeDirectoryDurably, renameDurably, syncFile } from '@flotilla/runtime';
import { blockTrailerBytes, emptyBlock, type Span } from '../level-format/table-block.ts';
import { encodeFooter, footerBytes } from '../level-format/table-index.ts';
import type { Damage } from './damage.ts';
import type { DatabasePaths } from './database-paths.ts';
import type { TableFault } from './table-check.ts';
import { readSpan } from './table-reads.ts';

const copyChunkBytes = 256 * 1024;
/** The contents of the shortest block are its count of entries. */
const shortestBlockBytes = 4 + blockTrailerBytes;

/** The damage that the faults of a table mean. Neighbouring blocks make one damage, so that a zeroed megabyte is one line. */
export function damageOf(file: string, faults: readonly TableFault[]): Damage[] {
  const damage: Damage[] = [];
  let runEnd: number | undefined;
  for (const fault of faults) {
    const span = fault.part === 'data' ? fault.span : undefined;
    const before = span !== undefined && span.offset === runEnd ? damage.pop() : undefined;
    const range = { start: (before?.range ?? fault.range).start, end: fault.range.end };
    damage.push({ file, reason: before?.reason ?? fault.reason, range });
    runEnd = span && span.offset + span.length;
  }
  return damage;
}

/** The damage of a table that a compaction has taken in already. A compaction does not read the filter. */
export function damageAfterCompaction(file: string, faults: readonly TableFault[]): Damage[] {
  const lost = faults.filter(({ part }) => part !== 'filter');
  const spread = lost.find((fault) => fault.part !== 'data' || !fault.isContained);
  if (spread === undefined) return damageOf(file, lost);
  return [{ file, reason: `${spread.reason}, and a compaction has spread the damage`, range: undefined }];
}

/** Copies a damaged file into the folder `damaged`, unless a copy is there. The next opening verifies each table that has such a copy. */
export async function keepOriginal(paths: DatabasePaths, file: string): Promise<void> {
  const copy = join(paths.originals, basename(file));
  if (existsSync(copy) || !existsSync(file)) return;
  await makeDirectoryDurably(paths.originals);
  await copyReadable(file, `${copy}.tmp`);
  await syncFile(`${copy}.tmp`);
  await renameDurably(`${copy}.tmp`, copy);
}

/** Copies a file, or its first `size` bytes, with zeros for what the disk cannot read. */
export async function copyReadable(from: string, to: string, size?: number): Promise<void> {
  const source = await open(from, 'r');
  try {
    const total = size ?? (await source.stat()).size;
    const target = await open(to, 'w');
    try {
      for (let offset = 0; offset < total; offset += copyChunkBytes) {
        await target.writeFile(await readSpan(source, { offset, length: Math.min(copyChunkBytes, total - offset) }));
      }
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

/** Overwrites the damaged parts of a table of `size` bytes, durably. Only faults of data may be mended while LevelDB has the table open. */
export async function emptyDamagedParts(path: string, size: number, faults: readonly TableFault[]): Promise<void> {
  const file = await open(path, 'r+');
  try {
    const write = (offset: number, bytes: Buffer) => file.write(bytes, 0, bytes.length, offset);
    const empty = ({ offset, length }: Span) => write(offset, emptyBlock(length));
    for (const fault of faults) {
      if (fault.part === 'data') {
        await empty(fault.span);
        continue;
      }
      // An empty meta block names no filter, and an empty index no data.
      const lastBlock = { offset: size - footerBytes - shortestBlockBytes, length: shortestBlockBytes };
      const meta = fault.part === 'filter' ? fault.span : { offset: 0, length: lastBlock.offset };
      await empty(meta);
      if (fault.part === 'index') await empty(lastBlock);
      await write(size - footerBytes, encodeFooter({ meta, index: fault.part === 'filter' ? fault.index : lastBlock }));
    }
  } finally {
    await file.close();
  }
  await syncFile(path);
}
