import { metapb } from '@flotilla/protocol';
import { memberAddress } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { type LifeClient, spaces } from '../dist/life/life-driver.js';
import { SimulatedDriver } from '../dist/life/simulated-driver.js';

const hosts = [
  [0, 1, 2],
  [3, 4, 5],
  [6, 7, 8],
] as const;
const { DemotingVoter, IncomingVoter, Voter } = metapb.PeerRole;

/** Three hosts of three nodes each, and a client that remembers what it has written. */
class Hosts {
  readonly driver = new SimulatedDriver(5);
  readonly #written = new Map<string, string>();
  #client: LifeClient | undefined;

  /** The first host has all replicas and all members of the scheduler before the others come. */
  async start(): Promise<void> {
    const { driver } = this;
    for (const [host, places] of hosts.entries()) for (const place of places) driver.label(place, `host=db${host}`);
    await driver.start(hosts[0], hosts[0]);
    this.#client = await driver.connect();
    await this.write('first', 20);
    await this.until(async () => (await driver.tolerates()) === 1 && driver.scheduler.regions().length >= 4);
    expect((await driver.tolerance()).hosts).toMatchObject({ tolerates: 0, count: 1 });
    await driver.start([...hosts[1], ...hosts[2]], hosts[0]);
    await this.untilAnyHostCanGo();
  }

  async write(value: string, count: number): Promise<void> {
    for (let index = 0; index < count; index += 1) {
      const text = value.padEnd(120, '.');
      await Promise.all(spaces.map((space) => this.#client!.put(space, `r${index}`, text)));
      this.#written.set(`r${index}`, text);
    }
  }

  async expectAllWritten(): Promise<void> {
    for (const [key, value] of this.#written) {
      expect(await Promise.all(spaces.map((space) => this.#client!.get(space, key)))).toEqual(spaces.map(() => value));
    }
  }

  untilAnyHostCanGo(): Promise<void> {
    return this.until(async () => (await this.driver.tolerance()).hosts?.tolerates === 1);
  }

  async until(holds: () => Promise<boolean>): Promise<void> {
    const untilMs = this.driver.nowMs() + 60_000;
    while (!(await holds())) {
      if (this.driver.nowMs() > untilMs) throw new Error(JSON.stringify(await this.driver.tolerance()));
      await this.driver.sleep(500);
    }
  }

  /** The hosts of each set of voters of which a region needs a majority. */
  hostsOfVoters(): string[] {
    const { scheduler } = this.driver;
    const hostOf = ({ storeId }: metapb.Peer) => scheduler.core.getStore(storeId)?.store.labels;
    return scheduler.regions().flatMap(({ region }) =>
      [IncomingVoter, DemotingVoter].map((side) => {
        const voters = region.peers.filter(({ role }) => role === Voter || role === side);
        return voters.map(hostOf).sort().join();
      }),
    );
  }

  hostsOfMembers(): (string | undefined)[] {
    const voters = this.driver.scheduler.leader.describeMembers().filter(({ isVoter }) => isVoter);
    return voters.map(({ member }) => this.driver.nodeAt(memberAddress(member!)!)?.store.labels).sort();
  }
}

const oneOnEach = ['host=db0', 'host=db1', 'host=db2'];

test('any of three hosts with three nodes each can be killed, and a move within a host never gives the host two votes', async () => {
  const cluster = new Hosts();
  const { driver } = cluster;
  const killEachHost = async (): Promise<void> => {
    for (const places of hosts) {
      await driver.stop(places, 'kill');
      const killedAtMs = driver.nowMs();
      await cluster.write(`without ${places}`, 1);
      expect(driver.nowMs() - killedAtMs).toBeLessThan(10_000);
      await cluster.expectAllWritten();
      expect((await driver.tolerance()).hosts).toMatchObject({ tolerates: 0, count: 3 });
      await driver.start(places, hosts.flat());
      await cluster.untilAnyHostCanGo();
    }
  };
  const emptyFullestStore = async (): Promise<void> => {
    const stores = () => driver.scheduler.core.placement.view().stores;
    const fullest = [...stores().values()].reduce((one, other) => (other.regionCount > one.regionCount ? other : one));
    const seen = new Set<string>();
    const look = driver.cluster.clock.timers.every(2, () => {
      if (driver.scheduler.isRunning) for (const each of cluster.hostsOfVoters()) seen.add(each);
    });
    expect(await driver.removeStore(fullest.id)).toBeUndefined();
    await cluster.until(async () => driver.scheduler.isRunning && stores().get(fullest.id)?.regionCount === 0);
    look.cancel();
    expect([...seen]).toEqual([oneOnEach.join()]);
  };
  const live = async (): Promise<void> => {
    await cluster.start();
    expect(cluster.hostsOfMembers()).toEqual(oneOnEach);
    await killEachHost();
    await emptyFullestStore();
    await cluster.expectAllWritten();
  };
  await driver.cluster.run(live(), 600_000);
});
