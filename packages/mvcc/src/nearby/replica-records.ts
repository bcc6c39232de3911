// Reads of a replica's records at a timestamp up to its watermark. They take the leader's steps, without the leader's memory.
//
// Two things are for the leader alone. A lock's transaction has to be asked for its fate. An expiry has to be committed before a reader
// is told of it, or a replica whose clock is behind would bring the entry back.
import { kvrpcpb, resumeKeyOf } from '@flotilla/protocol';
import { isEntryKey, keyText } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { expiryOf, holdsKey } from '@flotilla/txn-format';
import { savedRunsOf } from '../memory/saved-tombstone-runs.ts';
import { TombstoneRuns } from '../memory/tombstone-runs.ts';
import { type Histories, KeyRecords } from '../records/key-records.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RecordSnapshot, ReplicaView } from '../region-storage.ts';
import { readFarBack, readKey } from '../steps/read.ts';
import { countedPerRequest, scanRegion } from '../steps/scan.ts';

/** What is known when a replica reads. */
export interface ReplicaReading {
  readonly view: ReplicaView;
  readonly version: bigint;
  readonly safePoint: bigint;
  /** The latest time that the leader's wall clock can show. */
  readonly leaderNowMs: number;
}

type Store = Pick<RegionSteps, 'hits' | 'limits' | 'runtime'>;

/** One replica's records for one request. Each read resolves with `undefined` if only the leader can answer it, and has to begin in the view's turn. */
export class ReplicaRecords {
  readonly #store: Store;
  readonly #reading: ReplicaReading;

  constructor(store: Store, reading: ReplicaReading) {
    this.#store = store;
    this.#reading = reading;
  }

  async get({ key, passLocks }: kvrpcpb.GetRequest): Promise<kvrpcpb.GetResponse | undefined> {
    const { safePoint, version } = this.#reading;
    const request = kvrpcpb.GetRequest.create({ key, version, passLocks });
    const response =
      this.#readKey(key, passLocks) ??
      (await this.#withSnapshot((snapshot) => readFarBack(request, snapshot, safePoint)));
    return this.#unlessForLeader(key, response);
  }

  /** As `get`, but gives `undefined` for a key with a long history too. */
  getAtOnce(key: Uint8Array): kvrpcpb.GetResponse | undefined {
    return this.#unlessForLeader(key, this.#readKey(key, []));
  }

  async scan(given: Partial<kvrpcpb.ScanRequest>): Promise<kvrpcpb.ScanResponse | undefined> {
    const { hits, limits, runtime } = this.#store;
    const { version, view } = this.#reading;
    let hasExpired = false;
    const help = {
      clock: runtime.clock,
      limits,
      // The record of the runs changes in the same command as their keys.
      tombstones: new TombstoneRuns(limits, { ...hits }, savedRunsOf(view)),
      recorder: undefined,
      mayBeLocked: undefined,
      isExpired: (key: Uint8Array, value: Uint8Array): boolean => {
        hasExpired ||= this.#mayHaveExpired(key, value);
        return false;
      },
    };
    const request = kvrpcpb.ScanRequest.create({ ...given, version });
    const response = await this.#withSnapshot((snapshot) => scanRegion(snapshot, request, help));
    return hasExpired || response?.pairs.some(({ error }) => error !== undefined) ? undefined : response;
  }

  async count(request: kvrpcpb.VisitEntriesRequest): Promise<kvrpcpb.VisitEntriesResponse | undefined> {
    const { endKey, passLocks, startKey } = request;
    const limit = countedPerRequest;
    const scanned = await this.scan({ startKey, endKey, passLocks, limit, keysOnly: true, mayStop: true });
    if (scanned === undefined) return undefined;
    return kvrpcpb.VisitEntriesResponse.create({ count: scanned.pairs.length, resumeKey: resumeKeyOf(scanned) });
  }

  #readKey(key: Uint8Array, passLocks: readonly bigint[]): kvrpcpb.GetResponse | undefined {
    const { safePoint, version, view } = this.#reading;
    assert(holdsKey(view, key), 'a request reads only keys of its region');
    const records = () => new KeyRecords(key, keyText(key), view, historiesOf(this.#store));
    return readKey({ key, version, passLocks }, { safePoint, records, remember: () => {} });
  }

  #unlessForLeader(key: Uint8Array, response: kvrpcpb.GetResponse | undefined): kvrpcpb.GetResponse | undefined {
    if (response === undefined || response.error !== undefined) return undefined;
    return this.#mayHaveExpired(key, response.value) ? undefined : response;
  }

  #mayHaveExpired(key: Uint8Array, value: Uint8Array): boolean {
    const expiresAtMs = isEntryKey(key) ? expiryOf(value) : undefined;
    return expiresAtMs !== undefined && expiresAtMs <= this.#reading.leaderNowMs;
  }

  async #withSnapshot<Result>(read: (snapshot: RecordSnapshot) => Promise<Result>): Promise<Result | undefined> {
    const snapshot = this.#reading.view.openSnapshot();
    try {
      return snapshot && (await read(snapshot));
    } finally {
      await snapshot?.close();
    }
  }
}

/** A read asks for no transaction's fate, and writes no head. */
function historiesOf({ limits }: Store): Histories {
  return {
    isConverted: false,
    maxWalkedVersions: limits.walkedVersions,
    mayBeLocked: () => true,
    commitAmongOlder: () => 0n,
    noteCommitAmongOlder: () => {},
  };
}
