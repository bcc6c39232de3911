import { MemoryDisk, MemoryEngine, SimulatedEngine } from '@flotilla/engine';
import { type SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { defaultSchedulerConfig } from '../src/config.ts';
import { decodeNumber, encodeNumber, layoutKeys } from '../src/data-layout.ts';
import type { Invitation } from '../src/member/membership-changes.ts';
import { type MemberNetwork, SchedulerMember } from '../src/member/scheduler-member.ts';
import { SchedulerCore } from '../src/scheduler-core.ts';
import { answer } from './fixtures.ts';

const windowMs = defaultSchedulerConfig.timestampWindowMs;

/** The time of a timestamp, and the true times of its request and its answer. */
interface Reading {
  readonly timeMs: number;
  readonly askedMs: number;
  readonly answeredMs: number;
}

async function read(world: SimulatedWorld, core: SchedulerCore): Promise<Reading> {
  const askedMs = world.nowMs;
  const { physical } = await answer(world, core.timestamps.allocate());
  return { timeMs: physical, askedMs, answeredMs: world.nowMs };
}

/** By how much a duration between two readings ends early. */
function gainMs(first: Reading, second: Reading): number {
  return second.timeMs - first.timeMs - (second.answeredMs - first.askedMs);
}

/** A scheduler without members on a disk that counts its syncs. */
class Process {
  readonly world = new SimulatedWorld(1);
  readonly runtime = this.world.createRuntime('scheduler');
  readonly disk = new MemoryDisk();
  core!: SchedulerCore;
  syncs = 0;
  syncMs = 0;

  async start(): Promise<this> {
    this.disk.crash();
    this.disk.faults = {
      sync: async () => {
        this.syncs += 1;
        if (this.syncMs > 0) await this.runtime.timers.sleep(this.syncMs);
        return undefined;
      },
    };
    const options = { engine: new SimulatedEngine(this.disk), runtime: this.runtime, looksAfterRegions: false };
    this.core = await answer(this.world, SchedulerCore.open(options));
    return this;
  }

  close(): Promise<void> {
    return answer(this.world, this.core.close());
  }

  read(): Promise<Reading> {
    return read(this.world, this.core);
  }
}

describe('a scheduler that starts again', () => {
  const step = fc.record({
    what: fc.constantFrom('read', 'read', 'crash', 'close', 'set the clock back'),
    ms: fc.oneof(fc.nat(5), fc.nat(2 * windowMs), fc.nat(100_000)),
  });

  test('never lets more time pass than truly has', async () => {
    const play = fc.property(fc.array(step, { minLength: 10, maxLength: 40 }), async (steps) => {
      const process = await new Process().start();
      const readings = [await process.read()];
      for (const { what, ms } of steps) {
        if (what === 'set the clock back') process.runtime.clock.jumpWall(-ms);
        else await process.world.advance(ms % (2 * windowMs));
        if (what === 'close') await process.close();
        if (what === 'close' || what === 'crash') await process.start();
        const reading = await process.read();
        expect(reading.answeredMs - reading.askedMs).toBeLessThanOrEqual(windowMs);
        expect(Math.max(...readings.map((earlier) => gainMs(earlier, reading)))).toBeLessThanOrEqual(1);
        readings.push(reading);
      }
    });
    await fc.assert(play, { numRuns: 30, seed: 1 });
  });

  test.each([0, 300_000])('does not wait after a close, with timestamps %d ms ahead', async (leadMs) => {
    const process = await new Process().start();
    await process.read();
    process.runtime.clock.jumpWall(-leadMs);
    await process.close();
    await process.start();
    const { askedMs, answeredMs } = await process.read();
    expect(answeredMs - askedMs).toBeLessThanOrEqual(1);
  });

  test('waits after a crash only for what is left of the reservation', async () => {
    const process = await new Process().start();
    const first = await process.read();
    await process.world.advance(windowMs - 20);
    await process.start();
    expect((await process.read()).answeredMs).toBe(first.askedMs + windowMs);
  });

  test('goes on from a mark that release 0.4 left minutes ahead, and leaves one that it can go on from', async () => {
    const process = await new Process().start();
    await process.read();
    const mark = process.runtime.clock.wallMs() + 300_000;
    process.disk.crash();
    const engine = new MemoryEngine(process.disk);
    const batch = engine.batch();
    batch.put(layoutKeys.timestampMark, encodeNumber(mark));
    await engine.write(batch, { sync: true });
    await process.start();
    const first = await process.read();
    expect(first.timeMs).toBe(mark);
    expect(first.answeredMs - first.askedMs).toBeLessThanOrEqual(windowMs);
    await process.world.advance(1_000);
    const last = await process.read();
    await process.close();
    process.disk.crash();
    const left = await new MemoryEngine(process.disk).get(layoutKeys.timestampMark);
    expect(decodeNumber(left as Uint8Array, 'the mark')).toBe(last.timeMs + 1);
  });
});

describe('reservations', () => {
  test('cost an idle scheduler no write', async () => {
    const process = await new Process().start();
    await process.read();
    const { syncs } = process;
    await process.world.advance(60_000);
    await process.close();
    expect(process.syncs).toBe(syncs);
  });

  test('keep steady requests from waiting for the disk', async () => {
    const process = await new Process().start();
    process.syncMs = 30;
    await process.read();
    process.syncs = 0;
    for (let passedMs = 0; passedMs < 3_000; passedMs += 10) {
      await process.world.advance(10);
      const { askedMs, answeredMs } = await process.read();
      expect(answeredMs).toBe(askedMs);
    }
    expect(process.syncs).toBeLessThanOrEqual(8);
  });

  test('are renewed through a pause of seconds by an oracle that stays ready, and no longer', async () => {
    const process = await new Process().start();
    process.core.timestamps.stayReady(() => true);
    process.syncMs = 30;
    await process.read();
    for (const pauseMs of [600, 1_000, 4_000]) {
      await process.world.advance(pauseMs);
      const { askedMs, answeredMs } = await process.read();
      expect(answeredMs).toBe(askedMs);
    }
    await process.world.advance(6_000);
    process.syncs = 0;
    await process.world.advance(60_000);
    expect(process.syncs).toBe(0);
  });

  test('serve requests on a disk that takes longer than the window', async () => {
    const process = await new Process().start();
    process.syncMs = 4 * windowMs;
    for (let count = 0; count < 3; count += 1) {
      const wallMs = process.runtime.clock.wallMs();
      const { askedMs, answeredMs, timeMs } = await process.read();
      expect(timeMs).toBeGreaterThanOrEqual(wallMs);
      expect(answeredMs - askedMs).toBeLessThanOrEqual(2 * process.syncMs);
    }
  });
});

describe('a new leader', () => {
  const roundTripMs = 2;

  /** Three members, whose clocks are behind that of the first by `behindMs`. */
  async function gather(behindMs: number) {
    const world = new SimulatedWorld(1);
    const runtimes = new Map<SchedulerMember, SimulatedRuntime>();
    const add = async (address: string, invitation?: Invitation): Promise<SchedulerMember> => {
      const runtime = world.createRuntime(address);
      if (invitation !== undefined) runtime.clock.jumpWall(-behindMs);
      const network: MemberNetwork = {
        send: async (_to, clusterId, messages) => {
          await runtime.timers.sleep(roundTripMs / 2);
          for (const member of runtimes.keys()) member.receive(clusterId, messages);
          return true;
        },
      };
      const engine = new MemoryEngine(new MemoryDisk());
      const options = { engine, runtime, name: address, address, network, invitation, looksAfterRegions: false };
      const member = await SchedulerMember.open(options);
      runtimes.set(member, runtime);
      return member;
    };
    const first = await add('a:1');
    await answer(world, first.whenLeading());
    for (const address of ['b:1', 'c:1']) {
      await add(address, await answer(world, first.membership.addMember(address, address, false)));
      await world.advance(5_000);
    }
    const heir = () => [...runtimes.keys()].find((member) => member !== first && member.core !== undefined);
    const readHeir = async (): Promise<Reading> => {
      await world.runUntil(() => heir() !== undefined, 10_000);
      return read(world, heir()?.core as SchedulerCore);
    };
    const before = await read(world, first.core as SchedulerCore);
    return { world, first, before, readHeir, kill: () => runtimes.get(first)?.halt() };
  }

  test.each([0, 60_000])('gains no time by an election, with a clock %d ms behind', async (behindMs) => {
    const { before, kill, readHeir } = await gather(behindMs);
    kill();
    const after = await readHeir();
    expect(gainMs(before, after)).toBeLessThanOrEqual(1);
    expect(after.answeredMs - after.askedMs).toBeLessThanOrEqual(Math.min(behindMs, windowMs) + roundTripMs);
  });

  test.each([
    ['handOver', 0],
    ['handOver', 60_000],
    ['close', 0],
  ] as const)('neither waits nor gains time after %s, with a clock %d ms behind', async (how, behindMs) => {
    const { before, first, readHeir, world } = await gather(behindMs);
    await answer(world, first[how]());
    const after = await readHeir();
    expect(gainMs(before, after)).toBeLessThanOrEqual(1);
    // The released reservation ends with the millisecond of the release.
    expect(after.answeredMs - after.askedMs).toBeLessThanOrEqual(roundTripMs + 1);
  });
});
