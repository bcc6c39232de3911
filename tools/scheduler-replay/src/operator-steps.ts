import { metapb, schedulerpb } from '@flotilla/protocol';
import type { OperatorKind, OperatorPlan, Priority } from '@flotilla/scheduler';
import type { OperatorStep } from '@flotilla/scheduler-client';
import { type AskedStep, askedStepOf, isAskedFor } from './asked-step.ts';
import { CaseFailure, type CaseStep, expectThat, isAccepted, type StatedRegion } from './case-file.ts';
import type { StatedCluster } from './stated-cluster.ts';
import { peerIdOf, restated, viewOf } from './stated-region.ts';

/** An operator as a case submits it. */
interface StatedOperator {
  readonly region: number;
  readonly kinds: readonly OperatorKind[];
  readonly steps: readonly AskedStep[];
  readonly priority?: Priority;
  readonly version?: number;
  readonly confVer?: number;
}

/** A request that a region's leader was sent beside its reports. */
interface PushedStep {
  readonly region: number;
  readonly ask: AskedStep;
}

const { SUCCESS, TIMEOUT, CANCEL, REPLACE, RUNNING } = schedulerpb.OperatorStatus;
const statusNames = new Map([
  [SUCCESS, 'success'],
  [TIMEOUT, 'timeout'],
  [CANCEL, 'cancelled'],
  [REPLACE, 'replaced'],
  [RUNNING, 'running'],
]);

/** Plays the steps that submit operators, report their progress and check their requests. */
export class OperatorSteps {
  readonly #cluster: StatedCluster;
  readonly #ids = new Map<string, number>();
  #pushed: PushedStep[] = [];

  constructor(cluster: StatedCluster) {
    this.#cluster = cluster;
  }

  /** Subscribes to the requests that a scheduler pushes between reports. Called after each start of a scheduler. */
  listen(): void {
    this.#cluster.core.orders.subscribe((order) => {
      const view = this.#cluster.core.placement.regions.getById(order.regionId);
      const ask = view === undefined ? null : askedStepOf(order, view.region);
      if (ask !== null) this.#pushed.push({ region: order.regionId, ask });
    });
  }

  submit(step: CaseStep): void {
    const names = [step['submit']].flat() as string[];
    const given = [step['operators'] ?? step['operator']].flat() as StatedOperator[];
    const [first, second] = given.map((operator) => this.#planOf(operator, given)) as [OperatorPlan, OperatorPlan?];
    const { operators } = this.#cluster.core.placement;
    const outcome = operators.submit(second === undefined ? first : { ...first, companion: second });
    expectThat(
      outcome.type === step['expect'],
      step['expect'],
      outcome.type === 'refused' ? outcome.reason : outcome.type,
    );
    this.#pushed = [];
    if (outcome.type === 'refused') return;
    for (const [position, name] of names.entries()) {
      this.#ids.set(name, operators.runningOn(given[position]?.region ?? 0)?.id ?? 0);
    }
  }

  status(step: CaseStep): void {
    const record = this.#cluster.core.placement.operators.byId(this.#idOf(step['status']));
    const found = record === undefined ? 'unknown' : statusNames.get(record.status);
    expectThat(isAccepted(step['expect'], found), step['expect'], `${found} ${record?.reason ?? ''}`.trim());
  }

  cancel(step: CaseStep): void {
    this.#cluster.core.placement.operators.cancel(this.#idOf(step['cancel']));
  }

  count(step: CaseStep): void {
    const found = this.#cluster.core.placement.operators.count(step['count'] as OperatorKind);
    expectThat(found === step['expect'], step['expect'], found);
  }

  influence(step: CaseStep): void {
    const found = this.#cluster.core.placement.operators.influenceOn(Number(step['influence']));
    const expected = step['expect'] as Readonly<Record<string, number>>;
    const isSame = Object.entries(expected).every(([field, value]) =>
      isAccepted(value, found[field as keyof typeof found]),
    );
    expectThat(isSame, expected, found);
  }

  report(step: CaseStep): void {
    const { region: id, ...fields } = step['report'] as Omit<StatedRegion, 'id'> & { readonly region: number };
    const known = this.#cluster.regions.get(id);
    const peerIds = { ...this.#peerIds(id), ...fields.peerIds };
    const region = restated(known, { ...fields, id, peerIds });
    this.#cluster.regions.set(id, region);
    const { region: reported, leader, ...condition } = viewOf(region);
    const heartbeat = schedulerpb.RegionHeartbeatRequest.create({ region: reported, leader, ...condition });
    const result = this.#cluster.core.regionHeartbeat(heartbeat);
    if (result.type === 'refused') throw new CaseFailure('a report that is taken', result.message);
    const { ask } = step['expect'] as { readonly ask: AskedStep | null };
    const found = askedStepOf(result.response, reported);
    expectThat(isAskedFor(ask, found), ask, found);
  }

  pushed(step: CaseStep): void {
    const expected = step['pushed'] as readonly PushedStep[];
    const found = this.#pushed;
    this.#pushed = [];
    const isMet = (each: PushedStep): boolean =>
      found.some(({ region, ask }) => region === each.region && isAskedFor(each.ask, ask));
    const isWanted = ({ region, ask }: PushedStep): boolean =>
      expected.some((each) => region === each.region && isAskedFor(each.ask, ask));
    expectThat(expected.every(isMet) && found.every(isWanted), expected, found);
  }

  /**
   * The ids of a region's peers by store, and of those that its operator adds where there is none yet: a case need not know the ids that
   * the scheduler chose.
   */
  #peerIds(regionId: number): Readonly<Record<string, number>> {
    const known = this.#cluster.regions.get(regionId) ?? { id: regionId };
    const ids: Record<string, number> = { ...known.peerIds };
    for (const step of this.#cluster.core.placement.operators.runningOn(regionId)?.steps ?? []) {
      if (step.type === 'addLearner' || step.type === 'addPeer') ids[step.peer.storeId] = step.peer.id;
    }
    for (const storeId of [...(known.peers ?? []), ...(known.learners ?? [])]) ids[storeId] = peerIdOf(known, storeId);
    return ids;
  }

  #idOf(name: unknown): number {
    return this.#ids.get(String(name)) ?? 0;
  }

  #planOf(operator: StatedOperator, all: readonly StatedOperator[]): OperatorPlan {
    const { region: regionId, kinds, priority = 'normal' } = operator;
    const region = this.#cluster.regions.get(regionId);
    const version = operator.version ?? region?.version ?? 1;
    const confVer = operator.confVer ?? region?.confVer ?? 1;
    const steps = operator.steps.map((step, position) => {
      return this.#stepOf(step, operator.steps.slice(0, position + 1), regionId, all);
    });
    return { regionId, kinds, priority, steps, epoch: { version, confVer }, source: 'case', reason: 'the case has it' };
  }

  /** `soFar` ends with the step: it is about the peer that was added last on its store, else about the one that is there. */
  #stepOf(step: AskedStep, soFar: readonly AskedStep[], region: number, all: readonly StatedOperator[]): OperatorStep {
    if (step.type === 'mergeRegion') {
      const source = step.passive === true ? all.find((other) => other.region !== step.into)?.region : region;
      return {
        type: 'mergeRegion',
        source: this.#regionOf(source ?? region),
        target: this.#regionOf(step.into ?? 0),
        isPassive: step.passive ?? false,
      };
    }
    const storeId = step.store ?? 0;
    const added = soFar.findLast((other) => other.store === storeId && other.peer !== undefined)?.peer;
    const id = added ?? peerIdOf(this.#cluster.regions.get(region) ?? { id: region }, storeId);
    return { type: step.type as 'addPeer', peer: metapb.Peer.create({ id, storeId }) };
  }

  #regionOf(regionId: number): metapb.Region {
    return viewOf(this.#cluster.regions.get(regionId) ?? { id: regionId }).region;
  }
}
