import { MemoryEngine } from '@flotilla/engine';
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { isKeyInRegion } from '@flotilla/region';
import { SimulatedWorld } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/txn-format';
import {
  createEngineRegionStorage,
  type RegionStorage,
  TransactionStore,
  type TransactionStoreOptions,
} from '../src/index.ts';

const version = 7;
const contextOf = (regionId: number, regionVersion = version) =>
  kvrpcpb.Context.create({ regionId, regionEpoch: { version: regionVersion, confVer: 1 } });

/** The regions before and from the bound on, and the first one as it was before the split. */
export const left = contextOf(1);
export const right = contextOf(2);
export const outdated = contextOf(1, version - 1);

/** Two regions in one database. As with raft, a view checks only the epoch, and a write also checks its keys. */
export function createTwoRegions(bound: Uint8Array) {
  const engine = new MemoryEngine();
  const whole = createEngineRegionStorage(engine);
  const rangeOf = ({ regionId }: kvrpcpb.Context) =>
    regionId === left.regionId
      ? { startKey: Buffer.of(), endKey: clusterKeyOf(bound) }
      : { startKey: clusterKeyOf(bound), endKey: Buffer.of() };
  const faults = { refusesWrites: false };
  const storage: RegionStorage = {
    confirm: whole.confirm,
    view(context) {
      const seen = whole.view(context);
      if (seen.type === 'refused' || context.regionEpoch?.version !== version)
        return { type: 'refused', error: errorpb.Error.create({ epochNotMatch: { currentRegions: [] } }) };
      return { type: 'done', value: { ...seen.value, ...rangeOf(context), regionId: context.regionId, version } };
    },
    async snapshot(context) {
      const opened = await whole.snapshot(context);
      return opened.type === 'refused' ? opened : { type: 'done', value: { ...opened.value, ...rangeOf(context) } };
    },
    async write(context, term, changes) {
      const isRefused = faults.refusesWrites || !changes.every(({ key }) => isKeyInRegion(key, rangeOf(context)));
      if (isRefused) return { error: errorpb.Error.create({ message: 'raft refuses the write' }) };
      return whole.write(context, term, changes);
    },
  };
  const runtime = new SimulatedWorld(1).createRuntime('store');
  /** A store that knows nothing but the data, as after a start or an election. */
  const lead = (options: Partial<TransactionStoreOptions> = {}) =>
    new TransactionStore({ storage, runtime, ...options });
  return { engine, faults, lead, version };
}
