import { isForWholeCluster, type SchedulerSettings } from '@flotilla/archive';
import { machineRange, RevisionLeap } from '@flotilla/coordination/machine';
import { dataKey, dataRange, type Engine, userKey } from '@flotilla/engine';
import type { LeadHistory, raft_serverpb } from '@flotilla/protocol';
import { beginClusterWithData } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import {
  type Ancestry,
  LocalSchedulerClient,
  noAncestry,
  parseSetting,
  SchedulerCore,
  type SchedulerType,
} from '@flotilla/scheduler';
import { dropSavedDeadRanges } from '@flotilla/transaction/store';

/** The data of a store that is not running, two empty databases, and what the new cluster takes over from the old one. */
export interface SuccessorOptions extends SchedulerSettings {
  readonly kvEngine: Engine;
  readonly raftEngine: Engine;
  readonly schedulerEngine: Engine;
  /** All timestamps of the new cluster are later. */
  readonly timestampMs: number;
  readonly gcSafePointMs: number;
  /** Lets the new cluster read the former one's past by time. */
  readonly leadHistory?: LeadHistory | undefined;
  readonly ancestry?: Ancestry | undefined;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
}

/** The address of a store that nobody dials. A node tells the scheduler its own at each start. */
const noAddress = '127.0.0.1:1';

/** Makes the store the only one of a new cluster, with a new scheduler. Resolves with the store's new identity. */
export async function beginSuccessor(options: SuccessorOptions): Promise<raft_serverpb.StoreIdent> {
  const { ancestry = noAncestry, kvEngine, raftEngine, runtime, schedulers = [], settings = [], signal } = options;
  const core = await SchedulerCore.open({ engine: options.schedulerEngine, runtime, looksAfterRegions: false });
  const client = new LocalSchedulerClient(core, runtime.timers);
  try {
    await dropSavedDeadRanges(kvEngine);
    core.timestamps.inheritLeads(options.leadHistory ?? []);
    await core.inherit(options.timestampMs, ancestry);
    const ident = await beginClusterWithData({
      kvEngine,
      raftEngine,
      client,
      storeAddress: noAddress,
      runtime,
      signal,
    });
    await core.updateGcSafePoint(options.gcSafePointMs);
    await core.control.changeSettings(
      Object.fromEntries(settings.map(({ key, value }) => [key, parseSetting(key, value)])),
    );
    if (schedulers.length > 0) {
      for (const { name } of core.placement.coordinator.schedulers()) await core.control.removeScheduler(name);
      for (const { key, value } of schedulers.filter(({ key }) => isForWholeCluster(key))) {
        await core.control.addScheduler({ type: key as SchedulerType });
        await core.control.pauseScheduler(key, value === 'paused');
      }
    }
    return ident;
  } finally {
    await client.close();
    await core.close();
  }
}

/** Lets the revisions of the coordination machine in a kv database leap. `mayHaveMachine` says that one may run although it has no records. */
export async function leapRevisions(kvEngine: Engine, timestampMs: number, mayHaveMachine: boolean): Promise<void> {
  const leap = new RevisionLeap();
  let hasMachine = mayHaveMachine;
  for await (const pairs of kvEngine.iterate(dataRange('default', machineRange.start, machineRange.end))) {
    hasMachine = true;
    for (const { key, value } of pairs) leap.see({ key: userKey('default', key), value });
  }
  if (!hasMachine) return;
  const { key, value } = leap.record(timestampMs);
  const batch = kvEngine.batch();
  batch.put(dataKey('default', key), value);
  await kvEngine.write(batch, { sync: false });
}
