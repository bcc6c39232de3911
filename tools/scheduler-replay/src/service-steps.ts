import { metapb, schedulerpb } from '@flotilla/protocol';
import { delayAfter, type SchedulerType, schedulerName } from '@flotilla/scheduler';
import { SchedulerError } from '@flotilla/scheduler-client';
import { CaseFailure, type CaseStep, expectThat, isAccepted } from './case-file.ts';
import type { StatedCluster } from './stated-cluster.ts';

const { Up, Offline, Tombstone } = metapb.StoreState;
const stateNames = new Map([
  [Up, 'up'],
  [Offline, 'offline'],
  [Tombstone, 'tombstone'],
]);

/** The steps about what the scheduler keeps and gives out: ids, timestamps, stores, schedulers. */
export class ServiceSteps {
  readonly #cluster: StatedCluster;
  #latest: schedulerpb.Timestamp = { physical: -1, logical: 0, leadMs: undefined };
  #lastId = 0;

  constructor(cluster: StatedCluster) {
    this.#cluster = cluster;
  }

  clockMs(step: CaseStep): void {
    const { clock } = this.#cluster.runtime;
    clock.jumpWall(Number(step['clockMs']) - clock.wallMs());
  }

  async take(step: CaseStep): Promise<void> {
    const count = Number(step['take']);
    const found = await outcomeOf(async () => {
      for (let time = 0; time < Number(step['times'] ?? 1); time += 1) {
        const last = await this.#cluster.resultOf(this.#cluster.core.timestamps.allocate(count));
        this.#checkTimestamp(last, count, step['logicalBits'] as number | undefined);
      }
    });
    expectThat((found === 'ok' ? 'increasing' : found) === step['expect'], step['expect'], found);
  }

  async allocate(step: CaseStep): Promise<void> {
    for (let time = 0; time < Number(step['allocate']); time += 1) {
      const id = await this.#cluster.core.ids.allocate();
      expectThat(id > this.#lastId, `an id above ${this.#lastId}`, id);
      this.#lastId = id;
    }
  }

  async changeStore(verb: 'remove' | 'bury' | 'restore' | 'register' | 'heartbeat', step: CaseStep): Promise<void> {
    const storeId = Number(step[verb]);
    const { core } = this.#cluster;
    const calls = {
      remove: () => core.removeStore(storeId),
      bury: () => core.buryStore(storeId),
      restore: () => core.restoreStore(storeId),
      register: () => core.putStore(metapb.Store.create({ id: storeId, address: `127.0.0.1:${10_000 + storeId}` })),
      heartbeat: async () => core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId })),
    };
    const found = await outcomeOf(calls[verb]);
    expectThat(isAccepted(step['expect'], found), step['expect'], found);
  }

  async sweep(): Promise<void> {
    await this.#cluster.core.buryEmptyStores();
  }

  stateOf(step: CaseStep): void {
    const state = this.#cluster.core.getStore(Number(step['stateOf']))?.store.state;
    const found = state === undefined ? 'unknown' : stateNames.get(state);
    expectThat(isAccepted(step['expect'], found), step['expect'], found);
  }

  async enable(step: CaseStep): Promise<void> {
    const found = await outcomeOf(() => this.#cluster.core.control.addScheduler(definitionOf(step, 'enable')));
    expectThat(isAccepted(step['expect'], found), step['expect'], found);
  }

  async disable(step: CaseStep): Promise<void> {
    await this.#cluster.core.control.removeScheduler(schedulerName(definitionOf(step, 'disable')));
  }

  ready(step: CaseStep): void {
    const found = this.#cluster.core.placement.coordinator.isReady();
    expectThat(found === step['ready'], step['ready'], found);
  }

  delayMs(step: CaseStep): void {
    const [expected, found] = [Number(step['expect']), delayAfter(Number(step['delayMs']))];
    expectThat(Math.abs(found - expected) <= 0.01 * expected || Math.round(found) === expected, expected, found);
  }

  schedulers(step: CaseStep): void {
    const found = this.#cluster.core.placement.coordinator.schedulers().map(({ name }) => name);
    const expected = step['schedulers'] as readonly string[];
    expectThat(JSON.stringify(expected.toSorted()) === JSON.stringify(found.toSorted()), expected, found);
  }

  #checkTimestamp(last: schedulerpb.Timestamp, count: number, logicalBits: number | undefined): void {
    const first = last.logical - count + 1;
    const { physical, logical } = this.#latest;
    const isLater = last.physical > physical || (last.physical === physical && first > logical);
    if (!isLater || first < 0) throw new CaseFailure('increasing', { before: this.#latest, first, last });
    if (logicalBits !== undefined) expectThat(last.logical < 2 ** logicalBits, `${logicalBits} bits`, last);
    this.#latest = last;
  }
}

function definitionOf(step: CaseStep, verb: string) {
  const storeId = step['store'] as number | undefined;
  return { type: step[verb] as SchedulerType, ...(storeId === undefined ? {} : { storeId }) };
}

async function outcomeOf(call: () => Promise<unknown>): Promise<'ok' | 'refused' | 'tombstone'> {
  try {
    await call();
    return 'ok';
  } catch (error) {
    if (!(error instanceof SchedulerError)) throw error;
    return error.code === 'storeTombstone' ? 'tombstone' : 'refused';
  }
}
