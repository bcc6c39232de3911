import { Buffer } from 'node:buffer';
import type { Failure } from '../replay-case.ts';
import { judge } from './condition.ts';
import { keyAt } from './key-fraction.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedRegion } from './simulated-region.ts';
import type { SimulationEvent, SimulationFile } from './simulation-file.ts';

/** Simulated seconds within which a cluster has to get where it should. */
const mostTicks = 20_000;

/** Plays a simulated cluster; returns why it did not pass, at which tick, or undefined. */
export async function replaySimulation(file: SimulationFile): Promise<Failure | undefined> {
  const cluster = new SimulatedCluster(file);
  await cluster.open();
  const targets = new EventTargets(file, cluster);
  try {
    while (cluster.tick < mostTicks) {
      for (const event of file.events ?? []) if (isDue(event, cluster.tick + 1)) await targets.happen(event);
      await cluster.step();
      for (const condition of file.never ?? []) {
        const { holds, found } = judge(condition, cluster, targets.hot);
        if (holds)
          return { step: cluster.tick, message: `never ${JSON.stringify(condition)}, found ${JSON.stringify(found)}` };
      }
      if (cluster.tick < (file.acceptFromTick ?? 0)) continue;
      if (file.accept.every((condition) => judge(condition, cluster, targets.hot).holds)) return undefined;
    }
    const open = file.accept.map((condition) => ({ condition, ...judge(condition, cluster, targets.hot) }));
    const { condition, found } = open.find(({ holds }) => !holds) ?? {
      condition: 'all at once',
      found: 'one at a time',
    };
    return { step: cluster.tick, message: `expected ${JSON.stringify(condition)}, found ${JSON.stringify(found)}` };
  } finally {
    await cluster.core.close();
  }
}

function isDue(
  { atTick, everyTicks, fromTick = 1, untilTick = mostTicks, times }: SimulationEvent,
  tick: number,
): boolean {
  if (atTick !== undefined && everyTicks === undefined) return tick === atTick;
  const first = atTick ?? fromTick;
  if (tick < first || tick > untilTick || (tick - first) % (everyTicks ?? 1) !== 0) return false;
  return times === undefined || (tick - first) / (everyTicks ?? 1) < times;
}

/** Resolves the regions that events act on. */
class EventTargets {
  readonly hot = new Set<number>();
  readonly #file: SimulationFile;
  readonly #cluster: SimulatedCluster;
  /** Regions that an event named at the start, which it goes on with wherever their leaders are. */
  readonly #chosen = new Map<SimulationEvent, readonly SimulatedRegion[]>();

  constructor(file: SimulationFile, cluster: SimulatedCluster) {
    this.#file = file;
    this.#cluster = cluster;
    for (const event of file.events ?? []) {
      const { first, ledBy } = event.regions ?? {};
      if (event.regions === undefined) continue;
      const led = [...cluster.regions.values()].filter(({ leader }) => ledBy === undefined || leader === ledBy);
      this.#chosen.set(event, led.slice(0, first));
    }
  }

  async happen(event: SimulationEvent): Promise<void> {
    const storeId = event.store === 'any' || event.store === undefined ? this.#anyStore() : event.store;
    if (event.do === 'add-store') await this.#cluster.addStore();
    if (event.do === 'remove-store') await this.#cluster.removeStore(storeId);
    if (event.do === 'kill-store') this.#cluster.killStore(storeId);
    if (event.do !== 'read' && event.do !== 'write') return;
    for (const region of this.#regionsOf(event)) {
      this.hot.add(region.region.id);
      if (event.do === 'read') region.readBytes += event.bytes ?? 0;
      else {
        region.writtenBytes += event.bytes ?? 0;
        region.bytes += event.bytes ?? 0;
      }
    }
  }

  #regionsOf(event: SimulationEvent): readonly SimulatedRegion[] {
    const chosen = this.#chosen.get(event);
    if (chosen !== undefined) return chosen;
    if (event.key !== undefined) return [this.#cluster.regionAt(Buffer.from(event.key)) ?? []].flat();
    const tables = this.#file.tables ?? 1;
    const table = Math.min(tables, Math.max(1, event.table ?? 1));
    const regions = this.#cluster.regionsIn(keyAt(table - 1, tables), keyAt(table, tables));
    // A table is written at one spot after the other.
    return [regions[this.#cluster.random.integer(0, Math.max(1, regions.length))] ?? []].flat();
  }

  #anyStore(): number {
    const stores = this.#cluster.inService();
    return stores[this.#cluster.random.integer(0, stores.length)]?.id ?? 1;
  }
}
