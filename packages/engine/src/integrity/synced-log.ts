// A power cut may leave holes in the part of a write-ahead log that was not synced, and damage may leave the same holes anywhere. The file
// SYNCED-LOG tells the two apart: it says how much of the log is durable.
//
//   number of the log (f64)   its durable length (f64)   CRC32C of both (u32)        all little-endian
//
// The file is written after a sync has ended, and is not synced itself. So it may say less than is true, and never more.

import { closeSync, constants, openSync, statSync, writeSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { crc32c, readIfThereSync } from '@flotilla/runtime';
import { fileNumbers } from '../level-format/manifest.ts';
import type { DatabasePaths } from './database-paths.ts';

/** One log is durable up to `length`, and every log before it is durable as a whole. */
export interface SyncedLog {
  readonly number: number;
  readonly length: number;
}

const coveredBytes = 16;

/** `undefined` where the file is missing, as in a database of an earlier version, or does not match its checksum. */
export function readSyncedLog(paths: DatabasePaths): SyncedLog | undefined {
  const bytes = readIfThereSync(paths.syncedLog);
  if (bytes?.length !== coveredBytes + 4) return undefined;
  if (bytes.readUInt32LE(coveredBytes) !== crc32c(bytes.subarray(0, coveredBytes))) return undefined;
  return { number: bytes.readDoubleLE(0), length: bytes.readDoubleLE(8) };
}

/** Keeps the file up to date while its database is open. */
export class SyncedLogWriter {
  readonly #paths: DatabasePaths;
  readonly #descriptor: number;
  readonly #bytes = Buffer.alloc(coveredBytes + 4);
  #noted: SyncedLog = { number: 0, length: 0 };

  constructor(paths: DatabasePaths) {
    this.#paths = paths;
    this.#descriptor = openSync(paths.syncedLog, constants.O_WRONLY | constants.O_CREAT);
  }

  /** To be called when every write so far is durable, and none is under way. Never fails: the file then says less. */
  note(): Promise<void> {
    return this.#write().catch(() => {});
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  async #write(): Promise<void> {
    let synced = this.#measure(this.#noted.number);
    // A large database has thousands of files, so the directory is listed only when LevelDB has stopped writing to the known log.
    if (synced.length <= this.#noted.length) synced = await this.#newest();
    this.#noted = synced;
    const bytes = this.#bytes;
    bytes.writeDoubleLE(synced.number, 0);
    bytes.writeDoubleLE(synced.length, 8);
    bytes.writeUInt32LE(crc32c(bytes.subarray(0, coveredBytes)), coveredBytes);
    writeSync(this.#descriptor, bytes, 0, bytes.length, 0);
  }

  async #newest(): Promise<SyncedLog> {
    return this.#measure(fileNumbers(await readdir(this.#paths.directory), 'log').at(-1) ?? 0);
  }

  #measure(number: number): SyncedLog {
    try {
      return { number, length: statSync(this.#paths.log(number)).size };
    } catch {
      // LevelDB has removed the log. A length of 0 claims nothing.
      return { number, length: 0 };
    }
  }
}
