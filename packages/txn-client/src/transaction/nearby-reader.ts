import type { CallOptions } from '@flotilla/client';
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { compareKeys, entriesPrefix, prefixEnd } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import type { RegionRequests } from '../client/region-requests.ts';
import { codecOf } from '../input/data-codec.ts';
import { TransactionError, toTransactionError } from '../input/transaction-error.ts';
import type { ReadScope } from '../nearby/read-floor.ts';
import { NearbySnapshot } from '../read/nearby-snapshot.ts';
import { ViewReader } from '../read/read-view.ts';
import { type FirstScan, SnapshotReader } from '../read/snapshot-reader.ts';
import { CallTime } from '../time/call-time.ts';
import type { PairReader } from './transaction-calls.ts';

/** The rows of indexes lie behind all entries and catalogs. */
const rowsStart = prefixEnd(entriesPrefix);

/** A reader whose requests go to the nearest replicas. Its version is 0 until the first answer. */
export class NearbyReader extends SnapshotReader {
  readonly snapshot: NearbySnapshot;
  /** For the reads that a `SnapshotReader` does not make itself. */
  readonly requests: RegionRequests;
  readonly #deps: ClientDependencies;
  #isForLookup = false;

  private constructor(snapshot: NearbySnapshot, deps: ClientDependencies) {
    const requests = deps.requests.readingFrom((name, key, method, build, options) =>
      NearbySnapshot.takes(method) ? snapshot.read(name, key, method, build, options) : undefined,
    );
    super(0n, { ...deps, requests });
    this.snapshot = snapshot;
    this.requests = requests;
    this.#deps = deps;
  }

  /** Returns `undefined` where the read is to be an ordinary one. This makes no call. @throws {TransactionError} with code `closed`. */
  static for(deps: ClientDependencies, maxStaleMs: number | undefined, scope: ReadScope): NearbyReader | undefined {
    if (!goesNearby(deps, maxStaleMs)) return undefined;
    if (deps.isClosed()) throw new TransactionError('closed', 'the client is closed');
    return new NearbyReader(new NearbySnapshot(deps, maxStaleMs, scope), deps);
  }

  override get version(): bigint {
    return this.snapshot.version;
  }

  override get heldVersion(): bigint {
    return this.snapshot.likelyVersion;
  }

  /** The reader of one lookup by an index, which begins with the scan `first` if that is given. Each read has the time that `limits` give. */
  async forLookup(limits: CallOptions, first: FirstScan | undefined): Promise<PairReader> {
    const deps = this.#deps;
    const guard = <T>(work: () => Promise<T>) =>
      work().catch((error: unknown) => Promise.reject(toTransactionError(error)));
    this.#isForLookup = true;
    if (first !== undefined) await guard(() => this.readAhead(first, new CallTime(deps, limits)));
    const use = deps.followUse(this);
    return new ViewReader(this, codecOf('bytes'), {
      config: deps.config,
      time: () => {
        use.note();
        return new CallTime(deps, limits);
      },
      guard,
      use,
    });
  }

  protected override leadsToEntry(key: Uint8Array): boolean {
    return this.#isForLookup && compareKeys(key, rowsStart) >= 0;
  }
}

/** Reads one entry at the nearest replica. The result is `undefined` if the caller has to read the latest state at the leader instead. */
export async function getNearby(
  deps: ClientDependencies,
  key: Uint8Array,
  maxStaleMs: number,
  time: CallTime,
): Promise<kvrpcpb.GetResponse | undefined> {
  if (!goesNearby(deps, maxStaleMs)) return undefined;
  const snapshot = new NearbySnapshot(deps, maxStaleMs, { type: 'entries', keys: [key] });
  const build = (context: kvrpcpb.Context) => kvrpcpb.GetRequest.create({ context, key });
  return (await snapshot.readNearby(clusterKeyOf(key), tinykvpb.TinyKv.kvGet, build, time))?.response;
}

/** Whether a read with this option is sent to replicas. */
export function goesNearby({ nearby }: ClientDependencies, maxStaleMs: number | undefined): maxStaleMs is number {
  return maxStaleMs !== undefined && maxStaleMs >= 1 && nearby.isWorthAsking;
}
