// A cursor is a place in the order of commits.
//
//   cursor   base64url of a checksum (6 bytes), the low bits of the cluster's id (4), the commit and start timestamps of a version (8 each),
//            and the number of that commit's changes that were given if they were not all (4)
//
// The checksum covers the ranges too, and so tells a damaged or foreign cursor. It is no signature. A cursor holds no keys, so a forged one can
// only choose a time in the kept history of the ranges that the program has named.
import { createHash } from 'node:crypto';
import { invalid, shown } from '../call-options.ts';
import type { StoredRange } from '../entries/collection-shape.ts';
import { stretchesOf } from '../entries/stretches.ts';
import type { Timestamps } from '../entries/version.ts';

/** The place behind a commit if `given` is 0, and otherwise behind so many of its changes. */
export interface Place extends Timestamps {
  readonly given: number;
}

/** The place among the present entries, from which a feed can only begin anew. No transaction starts at 0. */
export const nowhere: Place = { commit: 0n, start: 0n, given: 0 };

const offsets = { cluster: 6, commit: 10, start: 18, given: 26, end: 30 };
const cursorPattern = /^[\w-]{40}$/;

/** Writes and reads the cursors of some ranges. */
export class CommitCursors {
  readonly #rangesHash: Uint8Array;
  readonly #clusterId: () => number;

  /** The order of the ranges does not matter, and the first stretch of a range stands for all of it. */
  constructor(ranges: readonly StoredRange[], clusterId: () => number) {
    const names = ranges
      .map(stretchesOf)
      .map(([{ end, start }]) => [start, end].map((key) => Buffer.from(key).toString('hex')).join());
    this.#rangesHash = createHash('sha256').update(names.sort().join(' ')).digest();
    this.#clusterId = clusterId;
  }

  format({ commit, given, start }: Place): string {
    const bytes = Buffer.allocUnsafe(offsets.end);
    bytes.writeUInt32BE(this.#cluster, offsets.cluster);
    bytes.writeBigUInt64BE(commit, offsets.commit);
    bytes.writeBigUInt64BE(start, offsets.start);
    bytes.writeUInt32BE(given, offsets.given);
    bytes.set(this.#checksumOf(bytes));
    return bytes.toString('base64url');
  }

  /** A cursor of another cluster, as after a restore, leads `nowhere`. @throws {TransactionError} with code `invalidArgument`. */
  parse(cursor: unknown): Place {
    if (typeof cursor !== 'string' || !cursorPattern.test(cursor))
      throw invalid(`after: expected a cursor as db.changes gives them, got ${shown(cursor)}`);
    const bytes = Buffer.from(cursor, 'base64url');
    if (!this.#checksumOf(bytes).equals(bytes.subarray(0, offsets.cluster)))
      throw invalid(`after: the cursor ${shown(cursor)} is damaged, or belongs to other ranges`);
    const start = bytes.readBigUInt64BE(offsets.start);
    if (start === nowhere.start || bytes.readUInt32BE(offsets.cluster) !== this.#cluster) return nowhere;
    return { commit: bytes.readBigUInt64BE(offsets.commit), start, given: bytes.readUInt32BE(offsets.given) };
  }

  get #cluster(): number {
    return this.#clusterId() % 2 ** 32;
  }

  #checksumOf(cursor: Buffer): Buffer {
    const hash = createHash('sha256').update(this.#rangesHash).update(cursor.subarray(offsets.cluster));
    return hash.digest().subarray(0, offsets.cluster);
  }
}
