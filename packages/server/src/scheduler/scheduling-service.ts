import { flotillapb } from '@flotilla/protocol';
import type { CallContext, GrpcService } from '@flotilla/rpc/server';
import {
  describePlan,
  describeRecord,
  formatSetting,
  parseSetting,
  type SchedulerCore,
  type SchedulerDefinition,
  type SchedulerState,
  type SchedulerType,
  schedulerName,
  settingTable,
} from '@flotilla/scheduler';
import { SchedulerError } from '@flotilla/scheduler-client';
import { schedulerCalls } from './scheduler-call.ts';

/** Options of the scheduling service. */
export interface SchedulingServiceOptions {
  readonly core: SchedulerCore;
  readonly context: CallContext;
}

/** The service `flotillapb.Scheduling` over a `SchedulerCore`: schedulers and settings, and why things are as they are. */
export function createSchedulingService({ core, context }: SchedulingServiceOptions): GrpcService {
  const unary = schedulerCalls(core, context);
  const { Scheduling } = flotillapb;
  return {
    methods: [
      unary(Scheduling.inherit, async ({ formerClusterIds, timestampMs }) => {
        // A timestamp has 46 bits for its milliseconds.
        if (timestampMs >= 2 ** 45)
          throw new SchedulerError('invalidArgument', `timestamp_ms: ${timestampMs} is no time`);
        await core.inherit(timestampMs, { formerClusterIds, givenUpClusterIds: [] });
        return {};
      }),
      unary(Scheduling.listSchedulers, async () => {
        const states = core.placement.coordinator.schedulers();
        return { schedulers: states.map((state) => schedulerInfo(state, context.nowMs())) };
      }),
      unary(Scheduling.changeScheduler, async (request) => {
        await changeScheduler(core, request);
        return {};
      }),
      unary(Scheduling.explain, async ({ regionId, scheduler }) => {
        return regionId > 0
          ? explainRegion(core, regionId, context.nowMs())
          : explainScheduler(core, scheduler, context.nowMs());
      }),
      unary(Scheduling.listSettings, async () => {
        const { settings } = core.control;
        return {
          settings: settingTable.map(({ name, default: initial, description }) => {
            return { name, value: formatSetting(settings[name]), defaultValue: formatSetting(initial), description };
          }),
        };
      }),
      unary(Scheduling.changeSettings, async (request) => {
        const changes = Object.fromEntries(request.settings.map(({ key, value }) => [key, parseSetting(key, value)]));
        if (!request.isDryRun) {
          await core.control.changeSettings(changes);
          return {};
        }
        const { plans, hasMore } = core.control.previewSettings(changes);
        return { moves: plans.map(describePlan), hasMore };
      }),
      unary(Scheduling.changeStore, async (request) => {
        const { storeId, labels, leaderWeight, regionWeight, namespace } = request;
        await core.control.changeStore(storeId, {
          labels: Object.fromEntries(labels.map(({ key, value }) => [key, value])),
          ...(leaderWeight === 0 ? {} : { leaderWeight }),
          ...(regionWeight === 0 ? {} : { regionWeight }),
          ...(namespace === '' ? {} : { namespace }),
        });
        return {};
      }),
    ],
  };
}

function schedulerInfo(state: SchedulerState, nowMs: number): flotillapb.SchedulerInfo {
  const { name, isPaused, runCount, lastRunAtMs } = state;
  const idleMs = lastRunAtMs === undefined ? 0 : Math.max(0, Math.round(nowMs - lastRunAtMs));
  return { name, isPaused, runCount, idleMs, results: resultsOf(state, nowMs) };
}

function resultsOf({ runs }: SchedulerState, nowMs: number): string[] {
  return runs.map(({ atMs, plan, refusal }) => {
    const seconds = Math.max(0, Math.round((nowMs - atMs) / 1000));
    return `${seconds} s ago, ${describePlan(plan)}${refusal === undefined ? '' : `; not begun, as ${refusal}`}`;
  });
}

async function changeScheduler(core: SchedulerCore, request: flotillapb.ChangeSchedulerRequest): Promise<void> {
  const { AddScheduler, RemoveScheduler, PauseScheduler, ResumeScheduler } = flotillapb.SchedulerChange;
  const definition = definitionOf(request);
  switch (request.change) {
    case AddScheduler:
      return core.control.addScheduler(definition);
    case RemoveScheduler:
      return core.control.removeScheduler(schedulerName(definition));
    case PauseScheduler:
    case ResumeScheduler:
      return core.control.pauseScheduler(schedulerName(definition), request.change === PauseScheduler);
    default:
      throw new SchedulerError('invalidArgument', `change: ${request.change} is no change`);
  }
}

function definitionOf({ type, storeId, startKey, endKey }: flotillapb.ChangeSchedulerRequest): SchedulerDefinition {
  const range = { startKey: Buffer.from(startKey).toString('hex'), endKey: Buffer.from(endKey).toString('hex') };
  return {
    type: type as SchedulerType,
    ...(storeId === 0 ? {} : { storeId }),
    ...(type === 'scatter-range' ? range : {}),
  };
}

function explainRegion(core: SchedulerCore, regionId: number, nowMs: number): Partial<flotillapb.ExplainResponse> {
  const { considerations, latest } = core.explainRegion(regionId);
  return {
    history: latest === undefined ? [] : [describeRecord(latest, nowMs)],
    considerations: considerations.map(({ by, decision = '', notes }) => ({ by, decision, notes })),
  };
}

function explainScheduler(core: SchedulerCore, name: string, nowMs: number): Partial<flotillapb.ExplainResponse> {
  const { coordinator } = core.placement;
  const { plan, notes } = coordinator.explain(name);
  const state = coordinator.schedulers().find((each) => each.name === name);
  return {
    history: state === undefined ? [] : resultsOf(state, nowMs),
    considerations: [{ by: name, decision: plan === undefined ? '' : describePlan(plan), notes }],
  };
}
