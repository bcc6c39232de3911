import type { Engine } from '@flotilla/engine';
import { type flotillapb, type LeadHistory, metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { memberAddresses } from '@flotilla/scheduler-client';
import type { Ancestry } from './ancestry.ts';
import { decodeNumber, layoutKeys } from './data-layout.ts';
import { decodeLeadHistory } from './lead-log.ts';
import { MemberLog } from './member/member-log.ts';
import { MemberTable } from './member/member-table.ts';
import { SchedulerMember } from './member/scheduler-member.ts';
import { SchedulerCore } from './scheduler-core.ts';
import { formatSetting, settingTable } from './settings/placement-settings.ts';
import type { StateStorage } from './state-storage.ts';

/** What the database of a scheduler that is not running says of its cluster. */
export interface SchedulerDataSummary {
  /** `undefined` in a new database, and in that of a member that has not received the state yet. */
  readonly clusterId: number | undefined;
  /** 0 for a scheduler that has no members. */
  readonly memberCount: number;
  /** The stores that have not been removed. */
  readonly storeCount: number;
  /** The replicas that each region should have; `undefined` before the cluster has begun. */
  readonly maxPeerCount?: number | undefined;
  readonly gcSafePointMs: number;
  /** No timestamp that this database knows of has reached it. */
  readonly timestampMarkMs?: number | undefined;
  /** `undefined` if only releases up to 0.5 have given out timestamps. */
  readonly leadHistory?: LeadHistory | undefined;
  readonly ancestry?: Ancestry | undefined;
  /** The settings that differ from their defaults, by name and as text. */
  readonly settings?: readonly flotillapb.Label[] | undefined;
  /** The schedulers by name, each `running` or `paused`. */
  readonly schedulers?: readonly flotillapb.Label[] | undefined;
  /** Where the members and the stores that have not been removed were reached last. */
  readonly addresses?: readonly string[] | undefined;
}

/**
 * Reads a scheduler's database as a start does.
 *
 * @throws {SchedulerDataError} or {CorruptedRecordError} for what a start would refuse.
 */
export async function inspectSchedulerData(engine: Engine, runtime: Runtime): Promise<SchedulerDataSummary> {
  const hasState = (await SchedulerMember.hasData(engine)) && (await engine.get(layoutKeys.clusterId)) !== undefined;
  const members = new MemberTable();
  await members.load(engine);
  const summary = { clusterId: undefined, memberCount: members.all().length, storeCount: 0, gcSafePointMs: 0 };
  if (!hasState) return summary;
  const core = await openStopped(engine, runtime);
  try {
    const { clusterId, isBootstrapped } = core;
    if (!isBootstrapped) return { ...summary, clusterId };
    const stores = core.getAllStores().filter(({ store }) => store.state !== metapb.StoreState.Tombstone);
    const maxPeerCount = core.control.settings.maxReplicas;
    const mark = await engine.get(layoutKeys.timestampMark);
    return {
      ...summary,
      clusterId,
      storeCount: stores.length,
      maxPeerCount,
      gcSafePointMs: core.getGcSafePoint(),
      timestampMarkMs: mark && decodeNumber(mark, 'the timestamp mark'),
      leadHistory: decodeLeadHistory(await engine.get(layoutKeys.leads)),
      ancestry: core.ancestry,
      settings: settingTable.flatMap(({ default: initial, name }) => {
        const value = formatSetting(core.control.settings[name]);
        return value === formatSetting(initial) ? [] : [{ key: name, value }];
      }),
      schedulers: core.placement.coordinator
        .schedulers()
        .map(({ isPaused, name }) => ({ key: name, value: isPaused ? 'paused' : 'running' })),
      addresses: [...memberAddresses(members.all()), ...stores.map(({ store }) => store.address)],
    };
  } finally {
    await core.close();
  }
}

/**
 * Moves the safe point of a stopped scheduler that has no other members to `timestampMs`, and its timestamps beyond that. Snapshots
 * and watches from before then find their history gone.
 */
export async function endSchedulerHistory(engine: Engine, runtime: Runtime, timestampMs: number): Promise<void> {
  const core = await openStopped(engine, runtime);
  try {
    await core.inherit(timestampMs, core.ancestry);
    await core.updateGcSafePoint(timestampMs);
  } finally {
    await core.close();
  }
}

async function openStopped(engine: Engine, runtime: Runtime): Promise<SchedulerCore> {
  const storage = (await MemberLog.open(engine)) === undefined ? engine : asReplicated(engine);
  return SchedulerCore.open({ engine: storage, runtime, looksAfterRegions: false });
}

/** A member's database has the layout of replicated storage. */
function asReplicated(engine: Engine): StateStorage {
  return {
    get: (key) => engine.get(key),
    scan: (options) => engine.scan(options),
    iterate: (options, batchSize) => engine.iterate(options, batchSize),
    batch: () => engine.batch(),
    write: (batch, options) => engine.write(batch, options),
    isLeading: () => true,
  };
}
