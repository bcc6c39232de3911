import { headerOf, mergeCommand, slowDisks, type TestCluster, type TestNode } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';
import { recordKey, type SimulatedArchive } from './simulated-archive.ts';

const neighbourKey = Buffer.concat([recordKey, Buffer.from('~')]);
/** A merged region ends only after a sync. This one takes longer than a supervisor waits before it looks at a change of regions. */
const syncMs = 200;
const limitMs = 30_000;

/**
 * In a calm cluster, merges the region with the archive's record into a neighbour that the same store leads. For a moment that store then
 * leads two regions with the record, and afterwards the archive still has to have a writer.
 */
export async function checkMerge(cluster: TestCluster, archive: SimulatedArchive): Promise<void> {
  const { orders, scheduler } = cluster;
  const regionOf = (key: Buffer) => scheduler.mustRegion(key);
  await orders.split(neighbourKey);
  await cluster.poll(
    'the region of the record has a leader',
    () => cluster.leader(regionOf(recordKey).id) !== undefined,
  );
  const node = cluster.leader(regionOf(recordKey).id) as TestNode;
  await orders.transferLeader(regionOf(neighbourKey).id, node);
  await cluster.sleep(1_000);
  const restore = slowDisks([node.raftDisk, node.kvDisk], { ms: syncMs }, cluster.clock.timers);
  const isMerged = (): boolean =>
    scheduler.getRegion(recordKey)?.region.id === scheduler.getRegion(neighbourKey)?.region.id;
  await cluster.execute(node, mergeCommand(headerOf(regionOf(recordKey)), regionOf(neighbourKey)));
  await cluster.poll('the region of the record is merged', isMerged, limitMs);
  await cluster.sleep(5 * syncMs);
  restore();
  if (!(await cluster.world.runUntil(() => archive.status?.problem === '', limitMs)))
    throw new ViolationError('no node writes the archive since the region with its record was merged away');
}
