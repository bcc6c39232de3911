import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { types } from 'node:util';
import { createByteMap } from '../byte-map.ts';
import { compareBytes, hasEnd } from '../byte-order.ts';
import { EngineError } from '../engine-error.ts';
import type { Damage } from '../integrity/damage.ts';
import { parseRegionKey } from '../key-layout.ts';
import { toEngineError } from '../level-failure.ts';
import { openRecord } from '../sealed-record.ts';
import type { LogTarget } from './log-format.ts';
import { LogReader, segmentDamage } from './log-reader.ts';
import { decodeWitness, witnessName } from './log-witness.ts';
import { segmentName, segmentNumbers } from './segment.ts';

/** How to follow and to interrupt {@link checkRaftLog}. */
export interface CheckRaftLogOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called at the beginning and after each segment. */
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

/**
 * Reads every segment of the raft log in the directory `path` and returns the damage found. It changes nothing and takes no lock: the
 * caller makes sure that the log is not in use.
 *
 * @throws {EngineError} `engineNotFound` when there is no such directory, or `engineIo`; the signal's reason when it is aborted.
 */
export async function checkRaftLog(path: string, { signal, onProgress }: CheckRaftLogOptions = {}): Promise<Damage[]> {
  const fail = (error: NodeJS.ErrnoException): never => {
    if (error.code === 'ENOENT') throw new EngineError('engineNotFound', 'there is no raft log', path);
    throw toEngineError(error, 'reading the log', path);
  };
  const numbers = segmentNumbers(await readdir(path).catch(fail));
  const fileOf = (number: number): string => join(path, segmentName(number));
  let totalBytes = 0;
  for (const number of numbers) totalBytes += (await stat(fileOf(number)).catch(fail)).size;
  const reader = new LogReader(path, decodeWitness(await readFile(join(path, witnessName)).catch(() => undefined)));
  const seals = new BrokenSeals(path);
  let doneBytes = 0;
  onProgress?.(doneBytes, totalBytes);
  for (const number of numbers) {
    signal?.throwIfAborted();
    const bytes = await readFile(fileOf(number)).catch(fail);
    reader.read(number, bytes, seals.follow(number, bytes));
    doneBytes += bytes.length;
    onProgress?.(doneBytes, totalBytes);
  }
  return [...reader.finish(), ...seals.damage];
}

/** The live entries and raft states that fail their own checksum inside a whole record, as when an earlier version copied damage forward. */
class BrokenSeals {
  readonly #path: string;
  readonly #broken = createByteMap<Damage>();

  constructor(path: string) {
    this.#path = path;
  }

  get damage(): Damage[] {
    return [...this.#broken.entries()].map(([, damage]) => damage);
  }

  follow(segment: number, bytes: Buffer): LogTarget {
    const broken = this.#broken;
    return {
      put: (key, position, length) => {
        broken.delete(key);
        const parsed = parseRegionKey(key);
        if (parsed === undefined || types.isUint8Array(openRecord(key, bytes.subarray(position, position + length)))) {
          return;
        }
        const what = parsed.type === 'logEntry' ? `entry ${parsed.index}` : 'the raft state';
        const reason = `${what} of region ${parsed.regionId} does not match its checksum`;
        broken.set(key, segmentDamage(this.#path, segment, reason));
      },
      delete: (key) => broken.delete(key),
      deleteRange: ({ start, end }) => {
        for (const [key] of [...broken.entries(start)]) {
          if (!hasEnd(end) || compareBytes(key, end) < 0) broken.delete(key);
        }
      },
    };
  }
}
