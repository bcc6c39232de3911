import { closeSync, openSync, readdirSync, readFileSync, statSync, writeSync } from 'node:fs';
import { join, sep } from 'node:path';
import type { Random } from '@flotilla/runtime';
import { type FileKind, pick, type RunPlan } from './run-plan.ts';

/** Damage that was done. */
export interface Harm {
  readonly file: string;
  readonly description: string;
}

const table = /^kv\/\d+\.ldb$/;

/** The files of each kind, by their paths inside a data directory. */
const patterns: Readonly<Record<Exclude<FileKind, 'other'>, RegExp>> = {
  'level-log': /^kv\/\d+\.log$/,
  'table-data': table,
  'table-index': table,
  manifest: /^kv\/MANIFEST-\d+$/,
  current: /^kv\/CURRENT$/,
  'raft-log': /^log\//,
  scheduler: /^scheduler\/(\d+\.(log|ldb)|MANIFEST-\d+|CURRENT)$/,
  marker: /^(FLOTILLA|COORDINATION)(\.copy)?$/,
  snapshot: /^snapshots\/[a-z\d_]+$/,
};

/** Flips a bit or zeroes a block of one file, in place. `undefined` if the directory has no file of the plan's kind at the moment. */
export function doHarm(
  directory: string,
  { kind, zeroedBytes }: RunPlan,
  random: Random,
  isWanted = (_file: string) => true,
): Harm | undefined {
  try {
    const files = filesOf(directory, kind).filter(isWanted);
    if (files.length === 0) return undefined;
    const file = pick(files, random);
    const bytes = readFileSync(file);
    const [from, to] = partOf(bytes, kind);
    let at = random.integer(from, to);
    if (zeroedBytes === 0) {
      const bit = random.integer(0, 8);
      overwrite(file, at, Uint8Array.of((bytes[at] as number) ^ (1 << bit)));
      return { file, description: `bit ${bit} of byte ${at} of ${file} was flipped` };
    }
    while (bytes[at] === 0) at += 1;
    const start = at - (at % zeroedBytes);
    const end = Math.min(bytes.length, start + zeroedBytes);
    overwrite(file, start, new Uint8Array(end - start));
    return { file, description: `the bytes from ${start} to ${end} of ${file} were zeroed, of ${to} in use` };
  } catch (error) {
    // A running store removes files.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function filesOf(directory: string, kind: FileKind): string[] {
  // The links under which the engine keeps tables are those tables.
  const isOther = (name: string) => !name.endsWith('.ldb') && !Object.values(patterns).some((each) => each.test(name));
  const isOfKind = (name: string): boolean => (kind === 'other' ? isOther(name) : patterns[kind].test(name));
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => isOfKind(name.replaceAll(sep, '/')))
    .sort()
    .map((name) => join(directory, name))
    .filter((file) => hasContent(file) && (!kind.startsWith('table') || filterOffset(readFileSync(file)) > 0));
}

/** Empty files are not opened: closing any handle of a lock file would end the process's lock. */
function hasContent(file: string): boolean {
  const stats = statSync(file);
  return stats.isFile() && stats.size > 0 && readFileSync(file).some((byte) => byte !== 0);
}

/** The bytes that may be hit. Zeros at the end of a file are room for later records. */
function partOf(bytes: Buffer, kind: FileKind): readonly [number, number] {
  const end = bytes.findLastIndex((byte) => byte !== 0) + 1;
  if (kind === 'table-data') return [0, filterOffset(bytes)];
  return [kind === 'table-index' ? filterOffset(bytes) : 0, end];
}

/** Where a table's data blocks end: its list of meta blocks has the filter's name, and then the filter's offset as a varint. */
function filterOffset(bytes: Buffer): number {
  const name = 'BloomFilter2';
  const found = bytes.lastIndexOf(name);
  let offset = 0;
  for (let at = found + name.length, scale = 1; found >= 0; at += 1, scale *= 128) {
    const byte = bytes[at] ?? 0;
    offset += (byte & 0x7f) * scale;
    if (byte < 0x80) break;
  }
  return offset;
}

function overwrite(file: string, position: number, bytes: Uint8Array): void {
  const descriptor = openSync(file, 'r+');
  try {
    writeSync(descriptor, bytes, 0, bytes.length, position);
  } finally {
    closeSync(descriptor);
  }
}
