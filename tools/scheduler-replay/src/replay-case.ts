import { schedulerpb } from '@flotilla/protocol';
import {
  isolationScore,
  isWorthIt,
  type Load,
  leaderScore,
  type PlacementStats,
  regionScore,
} from '@flotilla/scheduler';
import { SchedulerError } from '@flotilla/scheduler-client';
import { CaseFailure, type CaseFile, type CaseStep, expectThat } from './case-file.ts';
import { DecisionSteps } from './decision-steps.ts';
import { OperatorSteps } from './operator-steps.ts';
import { ServiceSteps } from './service-steps.ts';
import { type ClusterChange, StatedCluster } from './stated-cluster.ts';
import { viewOf } from './stated-region.ts';
import { TableSteps } from './table-steps.ts';

/** A failed expectation and the zero-based index of its step. There is no step if the case could not start. */
export interface Failure {
  readonly step?: number;
  readonly message: string;
}

type Player = (step: CaseStep) => void | Promise<void>;

/** Plays a case against the real scheduler; returns the first failure, or undefined. */
export async function replayCase(file: CaseFile): Promise<Failure | undefined> {
  const cluster = new StatedCluster(file);
  await cluster.open();
  const players = playersOf(file, cluster);
  for (const [position, step] of file.steps.entries()) {
    const verb = Object.keys(step).find((key) => players[key] !== undefined);
    try {
      if (verb === undefined) throw new CaseFailure('a step of the format', Object.keys(step));
      await players[verb]?.(step);
    } catch (error) {
      return { step: position, message: messageOf(error) };
    }
  }
  await cluster.core.close();
  return undefined;
}

/** Returns the message of a scheduler's refusal. Any other error is a bug and is reported with its location. */
export function messageOf(error: unknown): string {
  const isClear = error instanceof CaseFailure || error instanceof SchedulerError;
  return isClear ? error.message : `${(error as Error).stack}`;
}

function playersOf(file: CaseFile, cluster: StatedCluster): Readonly<Record<string, Player>> {
  const decisions = new DecisionSteps(cluster);
  const operators = new OperatorSteps(cluster);
  const services = new ServiceSteps(cluster);
  const table = new TableSteps(cluster);
  operators.listen();
  const restart = async (crash: boolean): Promise<void> => {
    await cluster.restart(crash);
    operators.listen();
  };
  const ofOperators: Readonly<Record<string, Player>> = {
    submit: (step) => operators.submit(step),
    status: (step) => operators.status(step),
    cancel: (step) => operators.cancel(step),
    count: (step) => operators.count(step),
    influence: (step) => operators.influence(step),
    pushed: (step) => operators.pushed(step),
    report: (step) => (file.kind === 'region-table' ? table.report(step) : operators.report(step)),
  };
  const ofDecisions: Readonly<Record<string, Player>> = {
    run: (step) => decisions.run(step),
    runEach: (step) => decisions.runEach(step),
    runUntilQuiet: (step) => decisions.runUntilQuiet(step),
    end: (step) => decisions.end(step['end']),
    patrol: (step) => decisions.patrol(step),
    score: (step) => checkScore(step, cluster),
    worth: (step) => checkWorth(step, cluster),
    flow: (step) => checkFlow(step, cluster),
  };
  return {
    change: (step) => cluster.change(step['change'] as ClusterChange),
    wait: (step) => cluster.wait(Number(step['wait'])),
    restart: () => restart(false),
    crash: () => restart(true),
    split: (step) => cluster.core.placement.noteSplit([Number(step['split'])]),
    ...ofOperators,
    ...ofDecisions,
    ...servicePlayers(services),
    ...tablePlayers(table),
  };
}

function servicePlayers(services: ServiceSteps): Readonly<Record<string, Player>> {
  return {
    clockMs: (step) => services.clockMs(step),
    take: (step) => services.take(step),
    allocate: (step) => services.allocate(step),
    remove: (step) => services.changeStore('remove', step),
    bury: (step) => services.changeStore('bury', step),
    restore: (step) => services.changeStore('restore', step),
    register: (step) => services.changeStore('register', step),
    heartbeat: (step) => services.changeStore('heartbeat', step),
    sweep: () => services.sweep(),
    stateOf: (step) => services.stateOf(step),
    enable: (step) => services.enable(step),
    disable: (step) => services.disable(step),
    ready: (step) => services.ready(step),
    delayMs: (step) => services.delayMs(step),
    schedulers: (step) => services.schedulers(step),
  };
}

function tablePlayers(table: TableSteps): Readonly<Record<string, Player>> {
  return {
    find: (step) => table.find(step),
    previous: (step) => table.previous(step),
    neighbours: (step) => table.neighbours(step),
    scan: (step) => table.scan(step),
    regionCount: (step) => table.regionCount(step),
    storeCounts: (step) => table.storeCounts(step),
    splitReport: (step) => table.splitReport(step),
  };
}

function checkScore(step: CaseStep, cluster: StatedCluster): void {
  const view = cluster.view();
  const store = view.stores.get(Number(step['store'])) as PlacementStats;
  const delta = Number(step['delta'] ?? 0);
  const others = ((step['others'] ?? []) as number[]).map((id) => view.stores.get(id) as PlacementStats);
  const scores: Readonly<Record<string, () => number>> = {
    leader: () => leaderScore(store, view, delta),
    region: () => regionScore(store, view, delta),
    isolation: () => isolationScore(store, others, view),
  };
  const found = scores[String(step['score'])]?.() ?? Number.NaN;
  const expected = step['expect'];
  if (expected === 'finite') expectThat(Number.isFinite(found), expected, found);
  else
    expectThat(Math.abs(found - Number(expected)) <= 1e-6 * Math.max(1, Math.abs(Number(expected))), expected, found);
}

function checkWorth(step: CaseStep, cluster: StatedCluster): void {
  const view = cluster.view();
  const region = view.regions.getById(Number(step['region']));
  const [source, target] = [step['from'], step['to']].map((id) => view.stores.get(Number(id)) as PlacementStats);
  const found = isWorthIt(step['worth'] as Load, region, source as PlacementStats, target as PlacementStats, view);
  expectThat(found === step['expect'], step['expect'], found);
}

/** The region's leader reports its traffic once a minute. */
async function checkFlow(step: CaseStep, cluster: StatedCluster): Promise<void> {
  const regionId = Number(step['flow']);
  const perMinute = (field: string): number => Number(step[field] ?? 0) * 60;
  for (let minute = 0; minute < Number(step['minutes'] ?? 1); minute += 1) {
    await cluster.wait(60);
    const { region, leader } = viewOf(cluster.regions.get(regionId) ?? { id: regionId });
    const flow = schedulerpb.RegionFlow.create({
      bytesRead: perMinute('readBytesPerSec'),
      bytesWritten: perMinute('writeBytesPerSec'),
      intervalMs: 60_000,
    });
    cluster.core.regionHeartbeat(schedulerpb.RegionHeartbeatRequest.create({ region, leader, flow }));
  }
  const found = cluster.core.placement.heat.isHot(regionId);
  expectThat(step['expectHot'] === undefined || found === step['expectHot'], step['expectHot'], found);
}
