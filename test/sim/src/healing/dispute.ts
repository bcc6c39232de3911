import { metapb } from '@flotilla/protocol';
import type { TestCluster, TestNode } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';
import { canaryKeys, rotCanary, unhealed, writeCanaries, wrongCanaries } from './canaries.ts';
import { refuseFalseAlarms } from './false-alarms.ts';

/** The time after a start within which a small cluster has to have compared its replicas. */
const firstComparisonMs = 120_000;

/**
 * A value rots on the leader or on a follower while the third voter
 * is cut off, so that the first comparison is undecided. A learner joins meanwhile, and must not be given the rotten value. When the third
 * voter is back, its hash decides.
 */
export async function playDispute(cluster: TestCluster): Promise<void> {
  const random = cluster.world.random.fork('dispute');
  const { network, scheduler } = cluster;
  await cluster.grow(3);
  await writeCanaries(cluster, 10_000);
  await cluster.sleep(1_000);
  const leader = await cluster.awaitLeader();
  const [follower, absent] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
  const learner = await cluster.addNode();
  network.partition([[absent.storeId], [leader.storeId, follower.storeId, learner.storeId]]);
  const victim = random.fraction() < 0.7 ? leader : follower;
  rotCanary(victim, canaryKeys[random.integer(0, canaryKeys.length)] as Buffer, random);
  const check = (): void => {
    refuseFalseAlarms(cluster, new Set([victim]));
    const infected = cluster.nodes.find((node) => node !== victim && wrongCanaries(node).length > 0);
    if (infected !== undefined)
      throw new ViolationError(`the rotten value of ${victim.name} has reached ${infected.name}`);
  };
  const waitFor = async (what: string, isDone: () => boolean): Promise<void> => {
    const endMs = cluster.world.nowMs + firstComparisonMs;
    for (check(); !isDone(); check()) {
      if (cluster.world.nowMs >= endMs) throw new ViolationError(`not in time: ${what}`);
      await cluster.sleep(250);
    }
  };
  await waitFor('the replicas are found to differ', () => cluster.statusOf(victim)?.isInconsistent === true);
  const peer = { id: scheduler.allocId(), storeId: learner.storeId, role: metapb.PeerRole.Learner };
  scheduler.addLearner(cluster.region.id, peer);
  const backAtMs = cluster.world.nowMs + random.integer(3_000, 10_000);
  await waitFor('time passes', () => cluster.world.nowMs >= backAtMs);
  network.heal();
  const hasLearned = (): boolean => cluster.valueOn(learner, String(canaryKeys[0])) !== undefined;
  await waitFor('every replica is right', () => unhealed(cluster).length === 0 && hasLearned());
}
