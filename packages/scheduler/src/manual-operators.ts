import { schedulerpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { describeOperator, type OperatorRecord, type OperatorStep, SchedulerError } from '@flotilla/scheduler-client';
import type { ClusterRecords } from './cluster-records.ts';
import { type Consideration, considerRegion } from './coordinator/explanation.ts';
import type { IdAllocator } from './id-allocator.ts';
import type { KeptOrders } from './operator/kept-orders.ts';
import { type OperatorPlan, planOf } from './operator/operator-plan.ts';
import type { Placement } from './placement.ts';
import { movesLeaderOnly, planOrder, type RegionOrder } from './region-order.ts';
import type { RegionRegistry } from './region-registry.ts';
import type { StoreRegistry } from './store-registry.ts';
import type { RegionView } from './view/region-view.ts';

const { REPLACE, RUNNING } = schedulerpb.OperatorStatus;

/** Why a region is where it is. */
export interface RegionExplanation {
  /** Its operator that is under way, else the one that ended last. */
  readonly latest: OperatorRecord | undefined;
  readonly considerations: readonly Consideration[];
}

/** The dependencies of manual operators. */
export interface ManualOperatorsParts {
  readonly placement: Placement;
  readonly keptOrders: KeptOrders;
  readonly ids: Pick<IdAllocator, 'allocate'>;
  readonly records: Pick<ClusterRecords, 'require'>;
  readonly regions: Pick<RegionRegistry, 'getById'>;
  readonly stores: Pick<StoreRegistry, 'get'>;
  readonly clock: Runtime['clock'];
  readonly maxReplicas: () => number;
  /** For how long the scheduler leaves the result of a manual order alone. */
  readonly holdMs: number;
}

/** The administrator's calls about operators: they order, cancel, list and explain changes of regions. */
export class ManualOperators {
  readonly #parts: ManualOperatorsParts;
  readonly #placement: Placement;
  readonly #keptOrders: KeptOrders;

  constructor(parts: ManualOperatorsParts) {
    this.#parts = parts;
    this.#placement = parts.placement;
    this.#keptOrders = parts.keptOrders;
  }

  /**
   * Orders a change of a region, if it is possible as things stand: its steps are asked for with each of the region's
   * heartbeats until one shows them done.
   *
   * @throws {SchedulerError} with code `regionNotFound`, or `impossible` with what is in the way.
   */
  async orderOperator(regionId: number, order: RegionOrder): Promise<OperatorRecord> {
    const { operators } = this.#placement;
    operators.expire(regionId);
    this.#planOrder(regionId, order);
    const firstId = await this.#parts.ids.allocate(2);
    const plan = this.#planOrder(regionId, order);
    const replaced = operators.runningOn(regionId);
    if (replaced !== undefined) operators.cancel(replaced.id, 'a manual operator has replaced it', REPLACE);
    const record = this.#begin(plan, firstId);
    const operator = operators.runningOn(regionId);
    if (operator !== undefined) await this.#keptOrders.keep(operator, this.#parts.clock.wallMs());
    return record;
  }

  /**
   * Spreads a region over the stores, away from those that got much by this before; returns its operator, undefined when it may
   * stay where it is.
   *
   * @throws {SchedulerError} with code `regionNotFound`, or `impossible` with what is in the way.
   */
  async scatterRegion(regionId: number): Promise<OperatorRecord | undefined> {
    this.#requireRegion(regionId);
    const firstId = await this.#parts.ids.allocate(1 + this.#parts.maxReplicas());
    const region = this.#requireRegion(regionId);
    if (this.#placement.operators.has(regionId)) {
      throw new SchedulerError('impossible', `region ${regionId} has an operator under way`);
    }
    const plan = this.#placement.scatterer.scatter(region, this.#placement.view());
    return plan === undefined ? undefined : this.#begin(plan, firstId);
  }

  /**
   * Appends steps to what is ordered for a region, unchecked; they are asked for one after the other.
   *
   * @throws {SchedulerError} with code `regionNotFound`.
   */
  async addOperator(regionId: number, ...steps: readonly OperatorStep[]): Promise<'accepted' | 'full'> {
    this.#requireRegion(regionId);
    const id = await this.#parts.ids.allocate();
    return this.#placement.operators.append(this.#requireRegion(regionId), id, steps);
  }

  /** Cancels a region's unfinished operators and returns their number. */
  cancelOperators(regionId: number): number {
    this.#requireRegion(regionId);
    return this.#placement.operators.cancelAll(regionId);
  }

  /** Cancels a running operator without undoing its finished steps. @returns its record, or `undefined` for an unknown operator. */
  cancelOperator(operatorId: number): OperatorRecord | undefined {
    this.#parts.records.require();
    const { operators } = this.#placement;
    operators.cancel(operatorId);
    return operators.byId(operatorId);
  }

  /** An operator that has not ended, or one of the 1,024 that ended last. */
  getOperatorById(operatorId: number): OperatorRecord | undefined {
    this.#parts.records.require();
    return this.#inTime(() => this.#placement.operators.byId(operatorId));
  }

  /** Operators that have not ended, then the 1,024 that ended last, the latest first. */
  listOperators(): OperatorRecord[] {
    this.#parts.records.require();
    const { operators } = this.#placement;
    for (const { operator } of operators.unended()) this.#inTime(() => operators.latest(operator.regionId));
    return [...operators.unended(), ...operators.recentlyEnded()];
  }

  /** The region's operator that is under way, else the one that ended last. */
  getOperator(regionId: number): OperatorRecord | undefined {
    this.#requireRegion(regionId);
    return this.#inTime(() => this.#placement.operators.latest(regionId));
  }

  /**
   * Explains a region's placement: its last operators, and how the checkers and balance schedulers judge it now.
   *
   * @throws {SchedulerError} with code `regionNotFound`.
   */
  explainRegion(regionId: number): RegionExplanation {
    const region = this.#requireRegion(regionId);
    return { latest: this.getOperator(regionId), considerations: considerRegion(region, this.#placement.view()) };
  }

  /** Whether a manual order that concerns the region's replicas ended recently. The scheduler does not undo such an order at once. */
  isHeld(regionId: number): boolean {
    const latest = this.#placement.operators.latest(regionId);
    if (latest?.operator.kind !== 'admin' || latest.endedAtMs === undefined) return false;
    if (latest.operator.steps.every(({ type }) => type === 'splitRegion' || type === 'transferLeader')) return false;
    return this.#parts.clock.monotonicMs() - latest.endedAtMs < this.#parts.holdMs;
  }

  #requireRegion(regionId: number): RegionView {
    this.#parts.records.require();
    const view = this.#parts.regions.getById(regionId);
    if (view === undefined) throw new SchedulerError('regionNotFound', `region ${regionId} is unknown`);
    return view;
  }

  #planOrder(regionId: number, order: RegionOrder): OperatorPlan {
    const view = this.#requireRegion(regionId);
    const running = this.#placement.operators.latest(regionId);
    if (running?.status === RUNNING && running.operator.kind === 'admin') {
      const what = describeOperator(running.operator);
      throw new SchedulerError(
        'impossible',
        `region ${regionId} has operator ${running.operator.id} under way (${what}); wait for it, or cancel it`,
      );
    }
    const begun = this.#placement.operators.nextAddedPeer(view);
    const steps = planOrder(order, view, (storeId) => this.#parts.stores.get(storeId), begun);
    const moved = movesLeaderOnly(order) ? 'leader' : 'region';
    return planOf(view, steps, [moved], {
      source: 'order',
      reason: 'requested manually',
      kind: 'admin',
      priority: 'high',
    });
  }

  /** Looks up an operator for display. An order past its deadline shows as ended even if no report has come. */
  #inTime(find: () => OperatorRecord | undefined): OperatorRecord | undefined {
    const record = find();
    if (record?.status !== RUNNING || record.operator.kind !== 'admin') return record;
    this.#placement.operators.expire(record.operator.regionId);
    return find();
  }

  /** Starts a manually requested plan, which may use the ids from `firstId` on. */
  #begin(plan: OperatorPlan, firstId: number): OperatorRecord {
    let nextId = firstId;
    const refusal = this.#placement.coordinator.submit(plan, () => nextId++);
    if (refusal !== undefined) throw new SchedulerError('impossible', refusal);
    return this.#placement.operators.latest(plan.regionId) as OperatorRecord;
  }
}
