import type { Random } from '@flotilla/runtime';
import type { TestCluster } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';
import type { Cut, SimulatedArchive } from './simulated-archive.ts';

const cuts: readonly Cut[] = ['refused', 'hanging', 'empty'];
/** Longer than it takes to notice requests that hang, and to probe. */
const outageMs = 10_000;
const handoverMs = 15_000;

/** Cuts the writer of the moment off from the target for some seconds. */
export async function cutWriterOff(cluster: TestCluster, archive: SimulatedArchive, random: Random): Promise<void> {
  const storeId = archive.status?.storeId ?? 0;
  archive.cuts.set(storeId, drawCut(random));
  await cluster.clock.timers.sleep(random.integer(1_000, 8_000));
  archive.cuts.delete(storeId);
}

/**
 * In a calm cluster, no node hands the archive over while all are cut off. Once all but the writer and one more replica reach the target
 * again, the archive goes on at one of those. `write` makes a change that the archive has to take.
 */
export async function checkHandover(
  cluster: TestCluster,
  archive: SimulatedArchive,
  write: () => Promise<unknown>,
): Promise<void> {
  const random = cluster.world.random.fork('handover');
  for (const { storeId } of cluster.nodes) archive.cuts.set(storeId, drawCut(random));
  // A handover may have been decided before.
  await cluster.sleep(500);
  const before = archive.handovers.length;
  await write();
  await cluster.sleep(outageMs);
  const [moved] = archive.handovers.slice(before);
  if (moved !== undefined)
    throw new ViolationError(`the archive was handed to store ${moved} in an outage of its target`);
  const writerId = archive.status?.storeId;
  const others = archive.voterIds.filter((storeId) => storeId !== writerId);
  const stillCut = [writerId, ...(others.length > 1 ? [others[random.integer(0, others.length)]] : [])];
  for (const storeId of archive.cuts.keys()) if (!stillCut.includes(storeId)) archive.cuts.delete(storeId);
  const goesOn = (): boolean => {
    const { status } = archive;
    return status !== undefined && !archive.cuts.has(status.storeId) && status.problem === '';
  };
  if (others.length > 0 && !(await cluster.world.runUntil(goesOn, handoverMs)))
    throw new ViolationError(`store ${writerId} cannot reach the target, and has not handed the archive over`);
  const wrong = archive.handovers.slice(before).find((storeId) => archive.cuts.has(storeId));
  if (wrong !== undefined)
    throw new ViolationError(`the archive was handed to store ${wrong}, which cannot reach the target`);
  archive.cuts.clear();
}

function drawCut(random: Random): Cut {
  return cuts[random.integer(0, cuts.length)] as Cut;
}
