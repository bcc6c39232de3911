import { describe, expect, it } from 'vitest';
import { type Berth, SimulatedClient, SimulatedFleet } from './simulated-fleet.ts';

const minuteMs = 60_000;
/** After the last fault all nodes agree within this: a renewal interval, the longest pause of a delivery, and a round trip each. */
const agreementMs = 45_000;

/** Waits until all nodes that run hold the same, and all know each other; returns how long it took. */
async function agree(fleet: SimulatedFleet, limitMs: number): Promise<Readonly<Record<string, string>>> {
  const startMs = fleet.world.nowMs;
  const up = fleet.berths.filter(({ node }) => node !== undefined);
  for (;;) {
    const views: (Readonly<Record<string, string>> | undefined)[] = [];
    for (const berth of up) views.push(await fleet.view(berth));
    const [first] = views;
    const texts = new Set(views.map((view) => JSON.stringify(view)));
    const known = new Set(up.map((berth) => String(fleet.nodesKnownTo(berth))));
    if (first !== undefined && texts.size === 1 && known.size === 1) return first;
    if (fleet.world.nowMs - startMs > limitMs) {
      expect(Object.fromEntries(up.map((berth, index) => [berth.address, views[index]]))).toEqual(
        Object.fromEntries(up.map(({ address }) => [address, first])),
      );
      expect([...known]).toHaveLength(1);
    }
    await fleet.world.advance(1_000);
  }
}

function hostsOf(view: Readonly<Record<string, string>>, appid: string): string[] {
  return Object.keys(view).flatMap((key) => (key.includes(` ${appid} `) ? (key.split(' ').at(-1) ?? []) : []));
}

/**
 * One fault for a while, and time to make up for it. The longest is shorter than a lease less one renewal, so that nobody who renews
 * may be evicted.
 */
async function harm(fleet: SimulatedFleet): Promise<void> {
  const { random } = fleet.world;
  const pick = (): Berth => fleet.berths[random.integer(0, fleet.berths.length)] as Berth;
  const [victim, other] = [pick(), pick()];
  const kind = random.integer(0, 5);
  if (kind === 0) fleet.kill(victim);
  else if (kind === 1) fleet.pause(victim);
  else if (kind === 2) fleet.isolate(victim.address);
  else if (kind === 3) fleet.cut(victim.address, other.address);
  else fleet.lossShare = 0.3;
  await fleet.world.advance(random.integer(1_000, 40_000));
  fleet.heal();
  if (victim.node === undefined) fleet.start(victim);
  fleet.resume(victim);
  await fleet.world.advance(random.integer(12_000, 30_000));
}

describe('nodes and zones in virtual time', () => {
  it.each(Array.from({ length: Number(process.env['SEEDS'] ?? 3) }, (_, index) => index + 1))(
    'agree after faults, keep who renews and let go who died: seed %i',
    async (seed) => {
      const fleet = new SimulatedFleet(seed, { sh001: 3, sh002: 2, sh003: 1 });
      const { world, berths } = fleet;
      fleet.takesBatches = seed % 2 === 0;
      for (const berth of berths) {
        berth.skewMs = world.random.integer(-30_000, 30_000);
        fleet.start(berth);
        await world.advance(world.random.integer(0, 3_000));
      }
      const clients = Array.from({ length: 40 }, (_, index) => {
        return new SimulatedClient(fleet, `h${index}`, `sh00${(index % 3) + 1}`);
      });
      for (const client of clients) void client.run();
      await world.advance(minuteMs);
      const leaving = clients.slice(0, 4).map(async (client, index) => {
        await world.createRuntime(`end ${index}`).timers.sleep(minuteMs * (index + 1));
        await client.leave();
      });
      for (let faults = 0; faults < 8; faults += 1) await harm(fleet);
      await world.advance(minuteMs);
      await Promise.all(leaving);
      const alive = clients.slice(4).map(({ hostname }) => hostname);
      expect(hostsOf(await agree(fleet, agreementMs), 'shop').sort()).toEqual([...alive].sort());
      for (const { logger } of berths) expect(logger.messages('info')).not.toContain('evicted silent instances');

      // Fewer than 15 % die: the guard lets them go, by the end of the round after their lease.
      for (const client of clients.slice(4, 7)) client.stop();
      await world.advance(2.5 * minuteMs + 1_000);
      const left = clients.slice(7).map(({ hostname }) => hostname);
      expect(hostsOf(await agree(fleet, 0), 'shop').sort()).toEqual([...left].sort());
    },
  );

  it('find each other in any order of starts, losses and returns', async () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const fleet = new SimulatedFleet(seed, { sh001: 3, sh002: 1 });
      const { random } = fleet.world;
      for (let steps = 0; steps < 12; steps += 1) {
        const berth = fleet.berths[random.integer(0, fleet.berths.length)] as Berth;
        if (berth.node === undefined) fleet.start(berth);
        else fleet.kill(berth);
        await fleet.world.advance(random.integer(0, 5_000));
      }
      for (const berth of fleet.berths) if (berth.node === undefined) fleet.start(berth);
      const view = await agree(fleet, agreementMs);
      expect(hostsOf(view, 'infra.discovery').sort()).toEqual(fleet.berths.map(({ address }) => address).sort());
    }
  });

  it('know each other again after two hours apart, in which each took the other for dead', async () => {
    const fleet = new SimulatedFleet(5, { sh001: 2, sh002: 1 });
    for (const berth of fleet.berths) fleet.start(berth);
    const clients = ['a', 'b', 'c'].map((hostname) => new SimulatedClient(fleet, hostname, 'sh001'));
    for (const client of clients) void client.run();
    await agree(fleet, minuteMs);
    for (const { address } of fleet.berths) fleet.isolate(address);
    await fleet.world.advance(120 * minuteMs);
    expect(fleet.nodesKnownTo(fleet.berths[0] as Berth)).toEqual(['sh001-1:7171']);
    fleet.heal();
    expect(hostsOf(await agree(fleet, minuteMs), 'shop')).toEqual(['a', 'b', 'c']);
  });

  it('keep everybody when a node is cut off for ten minutes: so much silence is no death', async () => {
    const fleet = new SimulatedFleet(9, { sh001: 3 });
    for (const berth of fleet.berths) fleet.start(berth);
    const clients = Array.from({ length: 30 }, (_, index) => new SimulatedClient(fleet, `h${index}`, 'sh001'));
    for (const client of clients) void client.run();
    await fleet.world.advance(5 * minuteMs);
    const [first] = fleet.berths as [Berth];
    fleet.isolate(first.address);
    await fleet.world.advance(10 * minuteMs);
    expect(hostsOf((await fleet.view(first)) ?? {}, 'shop')).toHaveLength(30);
    expect(first.node?.status().guard).toMatchObject({ isProtected: true, reason: expect.stringContaining('network') });
    fleet.heal();
    expect(hostsOf(await agree(fleet, agreementMs), 'shop')).toHaveLength(30);
  });
});
