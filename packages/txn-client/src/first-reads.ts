import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { successorOf } from '@flotilla/region';
import { clusterKeyOf, leaderTimestamp } from '@flotilla/txn-format';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';

/** So many transactions in a row must have begun with a get in one region. A wrong guess costs a quorum's work, and may cost a hop. */
const neededInARow = 2;
/** Under more load, the timestamps that share a request to the scheduler cost less. */
const maxUnderWay = 16;
/** A leader that has not answered by then may be gone, and the transaction may not even need it. */
const maxWaitMs = 500;

/**
 * Begins a client's transactions at the leader at which they are likely to read first. That leader fetches the timestamp, and has itself
 * confirmed while the timestamp travels to the client and the get comes back. The timestamp is as good as any other, whatever is read.
 */
export class FirstReads {
  readonly #deps: ClientDependencies;
  #key: Uint8Array | undefined;
  #regionId: number | undefined;
  #inARow = 0;
  #underWay = 0;

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
  }

  /** Takes in the key of a transaction's first get; `undefined` if it had none. */
  note(key: Uint8Array | undefined): void {
    const region = key && this.#deps.requests.knownRegionOf(clusterKeyOf(key));
    // A sole replica needs no quorum. But unless it lies in this process, it may have got others since the client looked the region up.
    const isSole = region?.peers.length === 1 && this.#deps.nearby.isLocal(region.peers[0]);
    const regionId = isSole ? undefined : region?.id;
    this.#inARow = regionId === this.#regionId ? this.#inARow + 1 : 1;
    this.#regionId = regionId;
    this.#key = regionId === undefined ? undefined : key;
  }

  /** The start timestamp of a transaction. */
  timestamp(time: CallTime): Promise<bigint> {
    const { leaderTimestamps, requests, timestamps } = this.#deps;
    const key = this.#key;
    const isLikely = key !== undefined && this.#inARow >= neededInARow;
    // A database that cannot keep up has no use for one more request.
    const isBusy = this.#underWay >= maxUnderWay || requests.admission.isCrowded;
    if (!isLikely || isBusy || !leaderTimestamps.areOffered) return time.timestamp(timestamps);
    return this.#askLeader(key, time).then((start) => start ?? time.timestamp(timestamps));
  }

  async #askLeader(startKey: Uint8Array, time: CallTime): Promise<bigint | undefined> {
    const { leaderTimestamps, requests, timestamps } = this.#deps;
    const endKey = successorOf(startKey);
    const build = (context: kvrpcpb.Context) =>
      kvrpcpb.ScanRequest.create({ context, startKey, endKey, limit: 0, version: leaderTimestamp });
    const options = { signal: time.options.signal, timeoutMs: Math.min(maxWaitMs, time.remainingMs / 2) };
    this.#underWay += 1;
    const answer = await requests.single('begin', startKey, tinykvpb.TinyKv.kvScan, build, options).catch((error) => {
      leaderTimestamps.noteRefusal(error);
      return undefined;
    });
    this.#underWay -= 1;
    const start = answer?.version;
    if (start === undefined) this.note(undefined);
    else timestamps.noteGiven(start, start);
    return start;
  }
}
