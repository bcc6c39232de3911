import { dataRange, dataRanges, type KeyRange, SimulatedEngine, storedFamilies } from '@flotilla/engine';
import type { Random } from '@flotilla/runtime';
import {
  canLose,
  crashFor,
  orderAnyChange,
  pass,
  storedPeers,
  type TestCluster,
  type TestNode,
} from '@flotilla/test-harness';
import type { FaultContext } from '../fault-context.ts';
import type { SimulationExtension } from '../simulation.ts';
import { ViolationError } from '../violation-error.ts';
import { canaryKeys, regionHolding, rotCanary, unhealed, writeCanaries } from './canaries.ts';
import { refuseFalseAlarms } from './false-alarms.ts';

/**
 * Damages replicas while all other faults go on: ranges that the engine finds damaged, whose values are scrambled, and with `rotsSilently`
 * also single values that only a comparison finds.
 *
 * Invariant: one store is damaged at a time, and only while each of its regions has a majority without it.
 */
export class ReplicaDamage implements SimulationExtension {
  readonly #rotsSilently: boolean;
  readonly #rotted = new Set<TestNode>();

  constructor(rotsSilently: boolean) {
    this.#rotsSilently = rotsSilently;
  }

  prepare({ cluster, plan }: FaultContext): Promise<void> {
    return writeCanaries(cluster, 60_000 * plan.timeScale);
  }

  async disturb(context: FaultContext): Promise<void> {
    const { cluster, isOver, losses } = context;
    const random = cluster.world.random.fork('replica damage');
    while (!isOver()) {
      await pass(context, random.integer(500, 6_000));
      await losses.withFrozenMembers(context, async () => {
        const node = chooseVictim(cluster, random);
        if (node === undefined || isOver()) return;
        if (this.#rotsSilently && random.fraction() < 0.7) await this.#rot(context, node, random);
        else await scramble(context, node, random);
        while (!isOver() && unhealed(cluster).length > 0) await pass(context, 250);
      });
    }
  }

  async settle({ cluster, plan }: FaultContext, deadlineMs: number): Promise<void> {
    while (unhealed(cluster).length > 0 && cluster.world.nowMs < deadlineMs) await cluster.sleep(250 * plan.timeScale);
    this.judge({ cluster });
  }

  judge({ cluster }: Pick<FaultContext, 'cluster'>): void {
    refuseFalseAlarms(cluster, this.#rotted);
    const left = unhealed(cluster);
    if (left.length > 0) throw new ViolationError(`the cluster has not healed: ${left.join('; ')}`);
  }

  async #rot(context: FaultContext, node: TestNode, random: Random): Promise<void> {
    const key = canaryKeys[random.integer(0, canaryKeys.length)] as Buffer;
    const region = regionHolding(node, key);
    if (region === undefined || mayNeedSnapshot(context.cluster)) return;
    context.trace.note(`${node.name}: ${key} rots in region ${region.id}`);
    this.#rotted.add(node);
    rotCanary(node, key, random);
    if (random.fraction() < 0.2)
      await crashFor(context, node, random.integer(1, 3_000) * context.plan.timeScale, random);
  }
}

/** A store that its regions can do without; half of the time one that leads. */
function chooseVictim(cluster: TestCluster, random: Random): TestNode | undefined {
  const regions = cluster.scheduler.regions();
  const regionId = regions[random.integer(0, regions.length)]?.region.id;
  const node =
    random.fraction() < 0.5 ? cluster.leader(regionId) : cluster.nodes[random.integer(0, cluster.nodes.length)];
  return node !== undefined && canLose(cluster, node) ? node : undefined;
}

/** Whether a member is beyond the reach of a log. A snapshot could then copy a rotten value before any comparison has found it. */
function mayNeedSnapshot(cluster: TestCluster): boolean {
  const peers = cluster.nodes.flatMap(storedPeers);
  return peers.some(({ region, truncatedIndex }) =>
    region.peers.some(({ storeId }) => {
      const member = peers.find((one) => one.region.id === region.id && one.node.storeId === storeId);
      return member === undefined || member.isApplying || member.lastIndex < truncatedIndex;
    }),
  );
}

/** Scrambles ranges of a node's data, and lets its engine know: at once, at its next start, or as damage to a file, which needs a restart. */
async function scramble(context: FaultContext, node: TestNode, random: Random): Promise<void> {
  const { cluster, plan, trace } = context;
  const { kvDisk, kvEngine } = node;
  const isCondemned = random.fraction() < 0.5;
  const ranges = isCondemned ? rangesOfRegion(node, random) : rangeOfBlock(node, random);
  if (ranges.length === 0) return;
  const reason = `scrambled at ${cluster.world.nowMs | 0} ms`;
  trace.note(
    `${node.name}: ${ranges.map(({ start, end }) => `[${Buffer.from(start)}, ${Buffer.from(end ?? [])})`).join(' ')} is damaged`,
  );
  for (const key of ranges.flatMap((range) => keysOf(node, range))) {
    kvDisk.rot(key, random.fraction() < 0.3 ? undefined : Buffer.from('scrambled'));
  }
  if (node.store === undefined || !(kvEngine instanceof SimulatedEngine)) {
    for (const range of ranges) kvDisk.damage.add({ file: node.name, reason, range });
  } else if (isCondemned) {
    await kvEngine.integrity.condemn(ranges, reason);
  } else {
    kvEngine.integrity.findFileDamage(ranges, reason);
    await pass(context, random.integer(1, 3_000));
    while (node.kvEngine === kvEngine && node.store !== undefined) {
      await crashFor(context, node, plan.timeScale, random);
      await pass(context, 100);
    }
  }
  if (random.fraction() < 0.3) orderAnyChange(cluster, random, 3);
}

/** All data of one region, as a comparison condemns them. A replica that is taking in a snapshot is not compared. */
function rangesOfRegion(node: TestNode, random: Random): readonly KeyRange[] {
  const peers = storedPeers(node);
  const region = peers[random.integer(0, Math.max(1, peers.length))]?.region;
  return region === undefined || peers.some(({ isApplying }) => isApplying)
    ? []
    : dataRanges(region.startKey, region.endKey);
}

/** The keys between two of one column family, as a block of a file holds them. They may lie in several regions, and between regions. */
function rangeOfBlock(node: TestNode, random: Random): readonly KeyRange[] {
  const family =
    random.fraction() < 0.7 ? 'default' : (storedFamilies[random.integer(0, storedFamilies.length)] ?? 'default');
  const keys = keysOf(node, dataRange(family, new Uint8Array(0), new Uint8Array(0)));
  if (keys.length < 2) return [];
  const first = random.integer(0, keys.length - 1);
  return [{ start: keys[first] as Uint8Array, end: keys[random.integer(first + 1, keys.length)] }];
}

function keysOf({ kvDisk }: TestNode, { start, end = start }: KeyRange): Uint8Array[] {
  const keys: Uint8Array[] = [];
  for (const [key] of kvDisk.pairs.entries(start)) {
    if (Buffer.compare(key, end) >= 0) break;
    keys.push(key);
  }
  return keys;
}
