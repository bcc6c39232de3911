import { Buffer } from 'node:buffer';
import type { KeyRange } from '@flotilla/engine';
import type { Codec } from '@flotilla/protocol';
import { CodedError } from '@flotilla/runtime';
import type { StateStorage } from './state-storage.ts';

/**
 * Keys of the placement driver's database. Each begins with one ASCII letter; numbers are 8 bytes, big-endian, unsigned.
 *
 * | key | value |
 * |---|---|
 * | `v` | layout version |
 * | `i` | cluster id |
 * | `n` | first id that is not reserved yet |
 * | `t` | physical part, in ms, that every timestamp given out so far is below |
 * | `g` | garbage-collection safe point |
 * | `c` | metapb.Cluster; present once the cluster is bootstrapped |
 * | `s` + store id | metapb.Store |
 * | `l` + store id | a number of the store's lineage, at most a minute older than the last one heard |
 * | `r` + region id | metapb.Region as last reported with a new epoch |
 * | `o` | settings that people changed, as a JSON object by name |
 * | `e` | the schedulers there are, as a JSON array; absent while they are the default ones |
 * | `a` + store id | what people said of a store, as a JSON object |
 * | `k` | the key ranges of namespaces, as a JSON array |
 * | `m` + member id | schedulerpb.Member; only where the scheduler has members |
 * | `w` + region id | what a person ordered for the region and has not ended, as a JSON object |
 * | `p` | the clusters that this one was restored or recovered from, as a JSON object |
 * | `j` | the members of the roster that have not started or are learners, as a JSON array |
 * | `u` | physical part, in ms, at which `t` was written; too low if a build that does not know it wrote `t` last |
 * | `h` | the leads that timestamps have had over the clock, as a JSON object |
 * | `x` | two physical parts, in ms, between which only processes that had the database alone have got timestamps |
 *
 * Builds that do not know the last eleven go on without them. What a member keeps for itself alone stands before all of these, in keys
 * that begin with the byte 1.
 */
export const layoutKeys = {
  version: letter('v'),
  clusterId: letter('i'),
  nextId: letter('n'),
  timestampMark: letter('t'),
  reservationStart: letter('u'),
  leads: letter('h'),
  aloneSpan: letter('x'),
  gcSafePoint: letter('g'),
  cluster: letter('c'),
  store: (storeId: number): Uint8Array => Buffer.concat([letter('s'), encodeNumber(storeId)]),
  settings: letter('o'),
  schedulers: letter('e'),
  namespaces: letter('k'),
  ancestry: letter('p'),
  roster: letter('j'),
  member: (memberId: number): Uint8Array => Buffer.concat([letter('m'), encodeNumber(memberId)]),
  order: (regionId: number): Uint8Array => Buffer.concat([letter('w'), encodeNumber(regionId)]),
  storeAttributes: (storeId: number): Uint8Array => Buffer.concat([letter('a'), encodeNumber(storeId)]),
  storeLineage: (storeId: number): Uint8Array => Buffer.concat([letter('l'), encodeNumber(storeId)]),
  region: (regionId: number): Uint8Array => Buffer.concat([letter('r'), encodeNumber(regionId)]),
} as const;

/** Where the stores are. */
export const storeRange: KeyRange = { start: letter('s'), end: letter('t') };

/** Where the lineages of stores are. */
export const storeLineageRange: KeyRange = { start: letter('l'), end: letter('m') };

/** Where the regions are. */
export const regionRange: KeyRange = { start: letter('r'), end: letter('s') };

/** Where the members are. */
export const memberRange: KeyRange = { start: letter('m'), end: letter('n') };

/** The key range that stores manual orders. */
export const orderRange: KeyRange = { start: letter('w'), end: letter('x') };

/** Where the attributes of stores are. */
export const storeAttributesRange: KeyRange = { start: letter('a'), end: letter('b') };

/** The version of the layout in a database that one scheduler has for itself. */
export const layoutVersion = 1;

/**
 * The version in a database that is a member's: the same keys, and the member's own records before them. Nobody may write there but
 * the members together, so that schedulers which know only version 1 refuse it.
 */
export const replicatedLayoutVersion = 2;

/** The version of the layout that belongs to a storage. */
export function layoutVersionOf({ isLeading }: StateStorage): number {
  return isLeading === undefined ? layoutVersion : replicatedLayoutVersion;
}

/** Eight bytes, big-endian; `value` is a safe integer of at least 0. */
export function encodeNumber(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}

/**
 * Reads what `encodeNumber` wrote.
 *
 * @throws {SchedulerDataError} with code `schedulerDataCorrupted` when the bytes are not eight or the number is not a safe integer.
 */
export function decodeNumber(bytes: Uint8Array, what: string): number {
  if (bytes.length !== 8)
    throw new SchedulerDataError('schedulerDataCorrupted', `${what}: ${bytes.length} bytes instead of 8`);
  const value = Number(Buffer.from(bytes).readBigUInt64BE());
  if (!Number.isSafeInteger(value))
    throw new SchedulerDataError('schedulerDataCorrupted', `${what}: larger than 2^53 - 1`);
  return value;
}

/**
 * Reads a stored message.
 *
 * @throws {SchedulerDataError} with code `schedulerDataCorrupted` when the bytes are not that message.
 */
export function decodeStored<T>(codec: Codec<T>, bytes: Uint8Array, what: string): T {
  try {
    return codec.decode(bytes);
  } catch (error) {
    throw new SchedulerDataError('schedulerDataCorrupted', `${what}: the stored bytes cannot be read`, {
      cause: error,
    });
  }
}

/** The bytes of a JSON document. */
export function encodeJson(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value), 'utf8');
}

/**
 * Reads what `encodeJson` wrote; undefined when nothing was.
 *
 * @throws {SchedulerDataError} with code `schedulerDataCorrupted` when the bytes are no JSON.
 */
export function decodeJson(bytes: Uint8Array | undefined, what: string): unknown {
  if (bytes === undefined) return undefined;
  try {
    return JSON.parse(Buffer.from(bytes).toString('utf8'));
  } catch (error) {
    throw new SchedulerDataError('schedulerDataCorrupted', `${what}: the stored text cannot be read`, { cause: error });
  }
}

/** Data on disk that this code cannot go on from; nothing has been changed. */
export class SchedulerDataError extends CodedError<
  'formatVersionMismatch' | 'notASchedulerDatabase' | 'schedulerDataCorrupted' | 'otherCluster'
> {
  override name = 'SchedulerDataError';
}

function letter(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

/** The key that shows a database to be a scheduler's: that of the layout's version. */
export const schedulerMarkKey: Uint8Array = layoutKeys.version;
