import type { kvrpcpb } from '@flotilla/protocol';
import { keyText, maxHeldMs, readSnapshotHold } from '@flotilla/region';
import { RequestError } from '@flotilla/rpc';

/** Each client that reads a snapshot for seconds has one record. */
const maxHoldsPerUser = 1_024;
/** A record that has ended still counts for this long, because it stays until the next garbage collection. */
const minCountedMs = 60_000;

/** Bounds the number of records by which each user holds snapshots back from garbage collection. */
export class HoldQuota {
  readonly #nowMs: () => number;
  /** By user and key, until when a record counts. */
  readonly #users = new Map<string, Map<string, number>>();

  /** `nowMs` gives Unix time. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Counts a record that is about to be written. @throws {RequestError} with code `invalidArgument` for one too many. */
  take(user: string, { key, value }: kvrpcpb.RawPutRequest): void {
    const nowMs = this.#nowMs();
    const holds = this.#users.getOrInsertComputed(user, () => new Map<string, number>());
    for (const [name, untilMs] of holds) if (untilMs < nowMs) holds.delete(name);
    const name = keyText(key);
    if (holds.size >= maxHoldsPerUser && !holds.has(name)) {
      throw new RequestError('invalidArgument', `key: a user may hold up to ${maxHoldsPerUser} snapshots at a time`);
    }
    const lifeMs = readSnapshotHold(value).untilMs - nowMs;
    holds.set(name, nowMs + Math.min(maxHeldMs, Math.max(minCountedMs, lifeMs)));
  }
}
