import { flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import type { ToleranceFacts } from '@flotilla/scheduler-client';
import { Registry } from 'prom-client';
import { expect, test, vi } from 'vitest';
import { ClusterLook } from '../src/cluster-look.ts';
import type { SchedulerLink } from '../src/scheduler-link.ts';

/** Five nodes on four hosts in two zones, which all have the one region and a member. */
function factsOfFive(): ToleranceFacts {
  const peers = [1, 2, 3, 4, 5].map((storeId) => metapb.Peer.create({ id: 10 + storeId, storeId }));
  const region = metapb.Region.create({ id: 10, peers });
  const stores = peers.map((peer, at) => {
    const labels = `host=${'aabcd'[at]},zone=${'xxxyy'[at]}`;
    const role = at === 0 ? flotillapb.RaftRole.Leader : flotillapb.RaftRole.Follower;
    const regions = [flotillapb.RegionStatus.create({ region, peer, role, leader: peers[0], term: 6 })];
    const store = metapb.Store.create({ id: peer.storeId, address: `n${at}:1`, labels });
    return { store, status: flotillapb.StoreStatusResponse.create({ regions }) };
  });
  const members = stores.map(({ store }) => {
    const member = schedulerpb.Member.create({ clientUrls: [`http://${store.address}`] });
    return flotillapb.MemberInfo.create({ member, isVoter: true, isAlive: true });
  });
  return { stores, members };
}

test('one look at the cluster gives a scrape the stats of nodes, hosts and zones', async () => {
  const look = new ClusterLook({} as SchedulerLink, new SimulatedWorld(1).createRuntime('node'));
  const facts = vi.spyOn(look, 'facts').mockResolvedValue(factsOfFive());
  const registry = new Registry();
  look.register(registry);
  expect((await registry.metrics()).match(/^flotilla_.*/gm)).toEqual([
    'flotilla_collector_success{collector="cluster"} 1',
    'flotilla_collector_age_seconds{collector="cluster"} 0',
    'flotilla_cluster_tolerated_losses 2',
    'flotilla_cluster_tolerated_host_losses 1',
    'flotilla_cluster_tolerated_zone_losses 0',
  ]);
  expect(facts).toHaveBeenCalledOnce();
});

const findingsIn = async (registry: Registry) => (await registry.metrics()).match(/^flotilla_findings.*/gm);

test('a scrape counts the findings, and a look that outlasts it serves the next one', async () => {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('node');
  const look = new ClusterLook({} as SchedulerLink, runtime);
  const facts = factsOfFive();
  const stores = facts.stores.map((asked, at) => (at < 3 ? asked : { store: asked.store }));
  vi.spyOn(look, 'facts').mockImplementation(() => runtime.timers.sleep(2_000).then(() => ({ ...facts, stores })));
  const registry = new Registry();
  look.register(registry);
  const scrape = async () => (await Promise.all([findingsIn(registry), world.advance(15_000)]))[0];
  expect(await scrape()).toBeNull();
  expect(await scrape()).toEqual([
    'flotilla_findings{kind="storeSilent",severity="warning"} 2',
    'flotilla_findings{kind="bareMajority",severity="warning"} 1',
  ]);
});
