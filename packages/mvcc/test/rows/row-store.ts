// A store over one region in memory, beside a store without a row cache over the same records.
import { MemoryEngine } from '@flotilla/engine';
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { SimulatedWorld } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/txn-format';
import { createEngineRegionStorage, type RegionStorage, TransactionStore } from '../../src/index.ts';
import type { TransactionLimits } from '../../src/limits.ts';
import { recordsOf } from '../../src/records/engine-records.ts';

export interface Range {
  readonly from?: string;
  readonly to?: string;
  readonly limit?: number;
  readonly reverse?: boolean;
}

const context = kvrpcpb.Context.create({ regionId: 1 });
const neighbour = kvrpcpb.Context.create({ regionId: 2 });
export const bytes = (text: string) => Buffer.from(text, 'latin1');

/** With a `bound`, the keys from there on lie in a neighbouring region. */
export function createRowStore(limits: Partial<TransactionLimits> = {}, bound?: string) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('store');
  const engine = new MemoryEngine();
  const whole = createEngineRegionStorage(engine);
  /** A write takes `writeMs` before it is applied, and as long again before it is answered. `reads` counts the reads of the database. */
  const region = { term: 1, writeMs: 0, scanMs: 0, refusesWrites: false, reads: 0 };
  const storage: RegionStorage = {
    ...whole,
    view(asked) {
      const seen = whole.view(asked);
      if (seen.type === 'refused') return seen;
      const edge = bound === undefined ? seen.value.endKey : clusterKeyOf(bytes(bound));
      const own = { ...seen.value, ...(asked.regionId === 1 ? { endKey: edge } : { regionId: 2, startKey: edge }) };
      const get: typeof seen.value.get = (family, key) => {
        region.reads += 1;
        return seen.value.get(family, key);
      };
      const snapshot = () => {
        region.reads += 1;
        const records = recordsOf(engine.snapshot(), own);
        const scan: typeof records.scan = async (family, range) => {
          if (region.scanMs > 0) await runtime.timers.sleep(region.scanMs);
          return records.scan(family, range);
        };
        return { ...records, scan };
      };
      return { ...seen, value: { ...own, term: region.term, confirmAtOnce: () => true, get, snapshot } };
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
  const store = new TransactionStore({ storage, runtime, limits: { requestsBeforeLockedKeys: 1, ...limits } });
  const plainLimits = { rowBytes: 0, lockedKeys: 0, deadRanges: 0, savedDeadRanges: 0 };
  const plain = new TransactionStore({ storage: whole, runtime, limits: plainLimits });
  let last = 0n;
  const now = () => (last += 2n);

  /** Locks keys, and returns the function that ends their transaction. A missing value deletes. */
  async function lock(writes: Readonly<Record<string, string | undefined>>, by = store) {
    const startVersion = now();
    const mutations = Object.entries(writes).map(([name, value]) =>
      kvrpcpb.Mutation.create({
        key: bytes(name),
        value: bytes(value ?? ''),
        op: value === undefined ? kvrpcpb.Op.Del : kvrpcpb.Op.Put,
      }),
    );
    const keys = mutations.map(({ key }) => key);
    const request = { context, mutations, primaryLock: keys[0]!, startVersion, lockTtl: 3_000 };
    const { errors, regionError } = await by.prewrite(kvrpcpb.PrewriteRequest.create(request));
    if (errors.length > 0 || regionError !== undefined) return undefined;
    return async (commits = true) => {
      const ending = { context, keys, startVersion, commitVersion: now() };
      const end = () =>
        commits
          ? by.commit(kvrpcpb.CommitRequest.create(ending))
          : by.batchRollback(kvrpcpb.BatchRollbackRequest.create(ending));
      while ((await end()).regionError !== undefined) await runtime.timers.sleep(1);
    };
  }

  const write = async (writes: Readonly<Record<string, string | undefined>>, by = store) =>
    (await lock(writes, by))?.();

  const requestOf = ({ from = '', limit = 64, reverse = false, to = '' }: Range, version = now()) =>
    kvrpcpb.ScanRequest.create({ context, startKey: bytes(from), endKey: bytes(to), limit, reverse, version });

  async function scan(range: Range, version = now(), by = store) {
    const { pairs } = await by.scan(requestOf(range, version));
    return pairs.map(({ error, key, value }) => `${keyText(key)}=${error ? 'error' : keyText(value)}`);
  }

  async function get(name: string, version = now(), by = store) {
    const { error, notFound, value } = await by.get(kvrpcpb.GetRequest.create({ context, key: bytes(name), version }));
    return error ? 'error' : notFound ? undefined : keyText(value);
  }

  /** Lets simulated time pass until the work is done. */
  async function run<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    const ending = work.finally(() => (isDone = true));
    ending.catch(() => {});
    if (!(await world.runUntil(() => isDone, 600_000))) throw new Error('the work has not ended');
    return ending;
  }

  const size = () => store.stats().rowCacheBytes ?? 0;
  return {
    context,
    get,
    lock,
    neighbour,
    now,
    plain,
    region,
    requestOf,
    run,
    runtime,
    scan,
    size,
    store,
    world,
    write,
  };
}
