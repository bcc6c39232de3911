import { dataRanges } from '@flotilla/engine';
import type { TestCluster, TestNode } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';

/**
 * A write is acknowledged that only the leader and one follower have, and that follower is found damaged before it hears of the commit.
 * Right after that the leader is lost for a while. The write has to survive in the damaged replica's log.
 */
export async function playLostLeader(cluster: TestCluster): Promise<void> {
  const random = cluster.world.random.fork('lost leader');
  const { network } = cluster;
  await cluster.grow(3);
  await cluster.put('key', 'old');
  await cluster.sleep(1_000);
  const leader = await cluster.awaitLeader();
  const [follower, absent] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
  network.partition([[absent.storeId], [leader.storeId, follower.storeId]]);
  const lastIndex = cluster.statusOf(leader)?.lastIndex ?? 0;
  let noticesToPass = 0;
  network.filter = ({ message, toPeer }) => {
    if (toPeer?.storeId !== follower.storeId || (message?.commit ?? 0) <= lastIndex) return true;
    if (noticesToPass === 0) return false;
    noticesToPass -= 1;
    return true;
  };
  await cluster.put('key', 'new');
  const { startKey, endKey } = cluster.region;
  await follower.kvEngine.integrity?.condemn(dataRanges(startKey, endKey), 'a simulated verdict');
  noticesToPass = random.integer(1, 4);
  await cluster.sleep(600);
  cluster.crash(leader);
  network.filter = () => true;
  network.heal();
  await cluster.sleep(random.integer(5_000, 10_000));
  await cluster.restart(leader);
  await cluster.poll('the damaged replica is rebuilt', () => follower.kvDisk.damage.all.length === 0, 60_000, 250);
  const value = await cluster.get('key');
  if (value !== 'new') throw new ViolationError(`an acknowledged write is lost: the key has the value ${value}`);
}
