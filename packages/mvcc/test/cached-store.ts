// A store over one region in memory, whose pushdown scans can be compared with its plain scans.
import { dataKey, MemoryEngine } from '@flotilla/engine';
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, keyText, prefixEnd, successorOf } from '@flotilla/region';
import { runSteps, SimulatedWorld } from '@flotilla/runtime';
import {
  type Condition,
  clusterKeyOf,
  countOnly,
  encodeCondition,
  encodeTotalsSpec,
  PushdownSelection,
  RowWorkError,
  Totals,
  type TotalsSpec,
  unpackPairs,
} from '@flotilla/txn-format';
import { createEngineRegionStorage, type RegionStorage, TransactionStore } from '../src/index.ts';
import type { TransactionLimits } from '../src/limits.ts';
import { recordsOfPut } from '../src/records/backup-records.ts';

export interface Query {
  readonly collection?: string;
  readonly from?: string;
  readonly to?: string | undefined;
  readonly where?: Condition | undefined;
  /** Null asks for the matching pairs. A count unless given. */
  readonly totals?: TotalsSpec | null;
  readonly returnsExpiring?: boolean;
  readonly reverse?: boolean;
  readonly limit?: number;
  readonly isLong?: boolean;
  readonly isOfPast?: boolean;
}

const none = new Uint8Array(0);
const context = kvrpcpb.Context.create({ regionId: 1 });

export const keyOf = (name: string, collection = 'orders') =>
  Buffer.concat([collectionPrefix(collection), Buffer.from(name)]);

export function createCachedStore(limits: Partial<TransactionLimits>) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('store');
  const engine = new MemoryEngine();
  const whole = createEngineRegionStorage(engine);
  /** A write takes `writeMs` before it is applied, and as long again before it is answered. */
  const region = { term: 1, version: 1, writeMs: 0, refusesWrites: false };
  const storage: RegionStorage = {
    ...whole,
    view(asked) {
      const seen = whole.view(asked);
      return seen.type === 'refused'
        ? seen
        : { ...seen, value: { ...seen.value, term: region.term, version: region.version } };
    },
    async write(...write) {
      const { refusesWrites, writeMs } = region;
      if (writeMs > 0) await runtime.timers.sleep(writeMs);
      if (refusesWrites) return { error: errorpb.Error.create({ message: 'raft refuses the write' }) };
      const outcome = await whole.write(...write);
      if (writeMs > 0) await runtime.timers.sleep(writeMs);
      return outcome;
    },
  };
  const store = new TransactionStore({ storage, runtime, kvEngine: engine, limits });
  let last = 0n;
  const now = () => (last += 2n);

  /** Locks keys, and returns the function that ends their transaction. A missing value deletes. */
  async function lock(writes: readonly (readonly [Uint8Array, Uint8Array | undefined])[]) {
    const startVersion = now();
    const keys = writes.map(([key]) => key);
    const mutations = writes.map(([key, value]) =>
      kvrpcpb.Mutation.create({ key, value: value ?? none, op: value ? kvrpcpb.Op.Put : kvrpcpb.Op.Del }),
    );
    const request = { context, mutations, primaryLock: keys[0]!, startVersion, lockTtl: 3_000 };
    const { errors, regionError } = await store.prewrite(kvrpcpb.PrewriteRequest.create(request));
    if (errors.length > 0 || regionError !== undefined) return undefined;
    return async (commits = true) => {
      const ending = { context, keys, startVersion, commitVersion: now() };
      const end = () =>
        commits
          ? store.commit(kvrpcpb.CommitRequest.create(ending))
          : store.batchRollback(kvrpcpb.BatchRollbackRequest.create(ending));
      while ((await end()).regionError !== undefined) await runtime.timers.sleep(1);
    };
  }

  function rangeOf({ collection = 'orders', from = '', to }: Query) {
    const endKey = to === undefined ? prefixEnd(collectionPrefix(collection)) : keyOf(to, collection);
    return { startKey: keyOf(from, collection) as Uint8Array, endKey: endKey as Uint8Array };
  }

  function selectionOf({ returnsExpiring, totals = countOnly, where }: Query) {
    return new PushdownSelection(totals === null ? { where } : { totals: new Totals(totals, where), returnsExpiring });
  }

  function resultOf({ examined, totals }: PushdownSelection, pairs: readonly kvrpcpb.KvPair[]) {
    const shown = pairs.map(({ commitTs, key, startTs, value }) => [keyText(key), keyText(value), commitTs, startTs]);
    return { examined, pairs: shown, groups: totals?.groups(), best: totals?.best && runSteps(totals.best.rows()) };
  }

  /** Asks as a client does, request after request. */
  async function ask(query: Query, version = now()) {
    const {
      isLong = false,
      isOfPast,
      limit = 1_024,
      returnsExpiring = false,
      reverse = false,
      totals = countOnly,
      where,
    } = query;
    const order = { totals: totals ? encodeTotalsSpec(totals) : none, where: where ? encodeCondition(where) : none };
    const selection = selectionOf(query);
    const pairs: kvrpcpb.KvPair[] = [];
    const counts = { cached: 0, requests: 0 };
    for (let range = rangeOf(query); Buffer.compare(range.startKey, range.endKey) < 0;) {
      const fields = { ...range, ...order, context, version, limit, reverse, isLong, isOfPast, returnsExpiring };
      const answer = await store.pushdownScan(kvrpcpb.PassRequest.create(fields));
      counts.requests += 1;
      if (answer.regionError !== undefined) continue;
      if (answer.errors.length > 0) return { ...counts, result: answer.errors[0]?.locked ? 'locked' : 'collected' };
      if (answer.refusal !== '') return { ...counts, result: 'refused' };
      const page = unpackPairs(answer.packedPairs);
      if (page.length > limit) throw new Error('a page has more pairs than its limit');
      pairs.push(...page);
      selection.totals?.merge(answer.totals);
      selection.examined += answer.examined ?? 0;
      counts.cached += answer.cached ?? 0;
      const { resumeKey } = answer;
      if (resumeKey.length === 0) break;
      range = reverse ? { ...range, endKey: resumeKey } : { ...range, startKey: successorOf(resumeKey) };
    }
    return { ...counts, result: resultOf(selection, pairs) };
  }

  /** What `ask` has to give, from a plain scan. Where the range has both a lock and a term that is no number, either may be met first. */
  async function expected(query: Query, version: bigint): Promise<unknown[]> {
    const { isOfPast, reverse = false } = query;
    const request = kvrpcpb.ScanRequest.create({ ...rangeOf(query), context, version, limit: 1e6, reverse, isOfPast });
    const isEmpty = Buffer.compare(request.startKey, request.endKey) >= 0;
    let answer = isEmpty ? kvrpcpb.ScanResponse.create() : await store.scan(request);
    while (answer.regionError !== undefined) answer = await store.scan(request);
    const errors = answer.pairs.flatMap(({ error }) => (error ? [error.locked ? 'locked' : 'collected'] : []));
    const selection = selectionOf(query);
    try {
      const pairs = answer.pairs.filter(({ error, key, value }) => !error && selection.takes(key, value));
      return errors.length > 0 ? errors : [resultOf(selection, pairs)];
    } catch (error) {
      if (error instanceof RowWorkError) return [...errors, 'refused'];
      throw error;
    }
  }

  /** Writes a new key's records behind the leader's back, as a restore or another leader does. */
  async function writeUnseen(key: Uint8Array, value: Uint8Array) {
    const batch = engine.batch();
    const put = { key, value, start: now(), commit: now() };
    recordsOfPut(clusterKeyOf(key), put, (family, at, record) => batch.put(dataKey(family, at), record));
    await engine.write(batch, { sync: false });
  }

  /** Lets simulated time pass until the work is done. */
  async function run<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    const ending = work.finally(() => (isDone = true));
    ending.catch(() => {});
    if (!(await world.runUntil(() => isDone, 60_000))) throw new Error('the work has not ended');
    return ending;
  }

  const bytes = () => store.stats().columnCacheBytes ?? 0;
  return { ask, bytes, context, expected, lock, now, region, run, runtime, store, world, writeUnseen };
}
