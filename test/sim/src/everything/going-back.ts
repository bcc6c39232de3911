// A sole node goes back to release 0.4 while its clients stay connected. The store runs on, and the clients' channels and the scheduler
// answer as that release does. `packages/flotilla/test/going-back.long.test.ts` makes the same calls against its real program.

import type { AttemptOutcome, StoreChannels } from '@flotilla/client';
import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { compareKeys, indexCatalogKey } from '@flotilla/region';
import type { TestCluster } from '@flotilla/test-harness';
import type { IndexedCollection } from '@flotilla/transaction';
import { leaderTimestamp } from '@flotilla/transaction/store';
import { withAttempts } from '../attempts.ts';
import { ViolationError } from '../violation-error.ts';
import type { Stage } from './workload.ts';

const collection = 'returned';
const withOptions = { on: { path: 'email', ignoreCase: true } } as const;
const patience = { timeoutMs: 60_000 };
const lost = { type: 'broken', cause: new Error('the node has stopped') } as const;
/** The status of gRPC for a method that a node lacks. */
const unimplemented = 12;

type Probe = 'watcher' | 'creator' | 'racer';

/** The fault, and the clients that ask for features of version 5 across it. */
export class GoingBack {
  readonly #cluster: TestCluster;
  #isBack = false;
  readonly #probes = new Map<Probe, IndexedCollection<unknown>>();
  #raceEnd = '';

  constructor(cluster: TestCluster) {
    const { scheduler } = cluster;
    this.#cluster = cluster;
    const list = scheduler.getAllStores.bind(scheduler);
    const getAllStores = () =>
      list().map((store) => (this.#isBack ? { ...store, binaryVersion: undefined, readyVersion: undefined } : store));
    Object.assign(scheduler, { getAllStores });
  }

  /** The channels of a client to the node, whichever release that runs. */
  readonly through = (inner: StoreChannels): StoreChannels => {
    const changes = (): number => Number(this.#isBack);
    const channels = withAttempts(() => async (storeId, method, request, signal, timeoutMs) => {
      if (this.#isBack) {
        const refusal = refusalByEarlier(method.path, request as object);
        return refusal ?? inner.attempt(storeId, method, asEarlierReads(method.path, request), signal, timeoutMs);
      }
      // The worst moment: the client has checked the version, and repeats its request to the other release.
      if (writesCatalog(method.path, request)) this.#isBack = true;
      const outcome = this.#isBack ? lost : await inner.attempt(storeId, method, request, signal, timeoutMs);
      return this.#isBack ? lost : outcome;
    })(inner);
    return {
      ...channels,
      get connectionChanges() {
        return changes();
      },
    };
  };

  /** Connects the probing clients, which learn of version 5. */
  async prepare(stage: Stage): Promise<void> {
    for (const name of ['watcher', 'creator', 'racer'] as const) {
      const entries = (await stage.connect(`the ${name} across going back`)).database.collection(collection);
      await entries.put(name, { email: name }, patience);
      this.#probes.set(name, entries);
    }
  }

  /** The node goes back in the middle of a `createIndex`, and stays so. */
  async strikeWithin(ms: number): Promise<void> {
    const { clock, world } = this.#cluster;
    await clock.timers.sleep(world.random.fork('going back').fraction() * 0.8 * ms);
    this.#raceEnd = await endOf(this.#probe('racer').createIndex('raced', withOptions));
    this.#isBack = true;
  }

  /** To be called after all faults. Under other faults, the call that has raced may have failed of those. @throws {ViolationError} */
  async check(hadOtherFaults: boolean): Promise<void> {
    const expect = (what: string, end: string, wanted: string): void => {
      if (end !== wanted) throw new ViolationError(`going back: ${what} has ended with ${end}, and not with ${wanted}`);
    };
    if (!hadOtherFaults || this.#raceEnd === 'success')
      expect('a createIndex that raced', this.#raceEnd, 'unsupported');
    const changes = this.#probe('watcher').watch({}, { previous: true, ...patience });
    expect('a watch with previous', await endOf(changes.next()).finally(() => changes.return?.()), 'unsupported');
    const creating = this.#probe('creator').createIndex('later', { ...withOptions, ...patience });
    expect('a createIndex with options', await endOf(creating), 'unsupported');
    for (const [name, entries] of this.#probes)
      expect(`a put of the ${name}`, await endOf(entries.put(name, { email: 'later' }, patience)), 'success');
    const indexes = await this.#probe('creator').indexes(patience);
    if (indexes.length > 0)
      throw new ViolationError(`going back: a refused call has left the index ${indexes[0]?.name}`);
  }

  #probe(name: Probe): IndexedCollection<unknown> {
    return this.#probes.get(name) as IndexedCollection<unknown>;
  }
}

function endOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'success',
    (error: Error & { readonly code?: string }) => error.code ?? error.message,
  );
}

function writesCatalog(path: string, request: unknown): boolean {
  if (path !== tinykvpb.TinyKv.kvPrewrite.path) return false;
  const catalog = indexCatalogKey(collection);
  return (request as kvrpcpb.PrewriteRequest).mutations.some(({ key }) => compareKeys(key, catalog) === 0);
}

const { kvBatchRead, kvClearEntries, kvFillRows, kvPass, kvReadNearby, kvRemoveRows } = flotillapb.Transactions;
const laterCalls = new Set(
  [kvBatchRead, kvClearEntries, kvFillRows, kvPass, kvReadNearby, kvRemoveRows].map(({ path }) => path),
);

/** Release 0.4 lacks some calls and patches, and takes no timestamp that stands for the leader's. */
function refusalByEarlier(path: string, request: object): AttemptOutcome<never> | undefined {
  if (laterCalls.has(path))
    return { type: 'refused', isInvalid: false, cause: Object.assign(new Error('unknown'), { code: unimplemented }) };
  const { mutations, op } = request as Partial<kvrpcpb.PrewriteRequest & kvrpcpb.WriteEntryRequest>;
  const hasPatch = op === kvrpcpb.EntryOp.PatchEntry || mutations?.some((one) => one.op === kvrpcpb.Op.Patch);
  if (!hasPatch && !Object.values(request).includes(leaderTimestamp)) return undefined;
  const cause = Object.assign(new Error('a field is invalid'), { code: 'invalidArgument' });
  return { type: 'refused', isInvalid: true, cause };
}

/** Release 0.4 passes over the field that asks a leader for the rows of a single write, and over the bounds of an increment. */
function asEarlierReads<Request>(path: string, request: Request): Request {
  return path === flotillapb.Transactions.kvWriteEntry.path
    ? { ...request, indexGeneration: undefined, bounds: undefined }
    : request;
}
