// The file DELETED-RANGES in a database's directory keeps the piles across restarts. Numbers are big-endian.
//
//   file   CRC32C of the rest (4 bytes), format (1 byte, 1), piles
//   pile   deleted bytes (float, 8 bytes), length of the first key (4), length of the last key (4), first key, last key
//
// The file is a hint, and is not synced. A file that is missing, torn or damaged counts as empty: no data depend on it, and LevelDB's own
// compactions reach the ranges in the end.
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c, renameFile } from '@flotilla/runtime';
import type { Pile } from './delete-piles.ts';

const fileName = 'DELETED-RANGES';
const format = 1;
const fileHeaderBytes = 5;
const pileHeaderBytes = 16;

/** The piles that were saved in a database's directory. */
export async function loadPiles(directory: string): Promise<Pile[]> {
  const file = await readFile(join(directory, fileName)).catch(() => Buffer.alloc(0));
  if (file[4] !== format || file.readUInt32BE(0) !== crc32c(file.subarray(4))) return [];
  const piles: Pile[] = [];
  for (let at = fileHeaderBytes; at < file.length;) {
    const firstAt = at + pileHeaderBytes;
    const lastAt = firstAt + file.readUInt32BE(at + 8);
    const end = lastAt + file.readUInt32BE(at + 12);
    const bytes = file.readDoubleBE(at);
    piles.push({ first: file.subarray(firstAt, lastAt), last: file.subarray(lastAt, end), bytes, freshBytes: 0 });
    at = end;
  }
  return piles;
}

/** Removes the saved piles, and those of a save that a crash has interrupted. */
export async function removePiles(directory: string): Promise<void> {
  for (const name of [fileName, `${fileName}.tmp`]) await rm(join(directory, name), { force: true });
}

/** Replaces the saved piles. */
export async function savePiles(directory: string, piles: readonly Pile[]): Promise<void> {
  const path = join(directory, fileName);
  if (piles.length === 0) return rm(path, { force: true });
  const parts = piles.flatMap(({ bytes, first, last }) => {
    const header = Buffer.alloc(pileHeaderBytes);
    header.writeDoubleBE(bytes, 0);
    header.writeUInt32BE(first.length, 8);
    header.writeUInt32BE(last.length, 12);
    return [header, first, last];
  });
  const file = Buffer.concat([Uint8Array.of(0, 0, 0, 0, format), ...parts]);
  file.writeUInt32BE(crc32c(file.subarray(4)), 0);
  await writeFile(`${path}.tmp`, file);
  await renameFile(`${path}.tmp`, path);
}
