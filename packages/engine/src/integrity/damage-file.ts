// The file DAMAGE lists the damage of a database that has not been repaired: a CRC32C as `sealed-record.ts` writes it, then JSON. Keys
// are in hex, and files are named within the database's directory, which may be moved.

import { rm } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { types } from 'node:util';
import { readIfThereSync, replaceFileDurably, syncDirectory } from '@flotilla/runtime';
import { openRecord, sealRecord } from '../sealed-record.ts';
import type { Damage } from './damage.ts';
import type { DatabasePaths } from './database-paths.ts';

interface StoredDamage {
  readonly file: string;
  readonly reason: string;
  readonly range?: readonly [start: string, end: string] | undefined;
}

const sealKey = Buffer.from('damage 1');

/** The recorded damage. If the file is itself damaged, any key may be affected. */
export function readDamageFile(paths: DatabasePaths): Damage[] {
  const bytes = readIfThereSync(paths.damage);
  if (bytes === undefined) return [];
  const json = openRecord(sealKey, bytes);
  if (!types.isUint8Array(json)) {
    return [{ file: paths.damage, reason: 'the list of damaged keys does not match its checksum', range: undefined }];
  }
  return (JSON.parse(Buffer.from(json).toString()) as StoredDamage[]).map(({ file, reason, range }) => ({
    file: join(paths.directory, file),
    reason,
    range: range && { start: Buffer.from(range[0], 'hex'), end: Buffer.from(range[1], 'hex') },
  }));
}

/** Replaces the list durably. An empty list removes the file. */
export async function writeDamageFile(paths: DatabasePaths, damage: readonly Damage[]): Promise<void> {
  if (damage.length === 0) {
    await rm(paths.damage, { force: true });
    return syncDirectory(paths.directory);
  }
  const hex = (key: Uint8Array | undefined) => Buffer.from(key ?? []).toString('hex');
  const stored = damage.map(
    ({ file, reason, range }): StoredDamage => ({
      file: relative(paths.directory, file),
      reason,
      range: range && [hex(range.start), hex(range.end)],
    }),
  );
  await replaceFileDurably(paths.damage, sealRecord(sealKey, Buffer.from(JSON.stringify(stored))));
}
