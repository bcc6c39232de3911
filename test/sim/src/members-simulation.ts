import { createHash } from 'node:crypto';
import { metapb, type schedulerpb } from '@flotilla/protocol';
import { type Clock, type Random, SimulatedWorld, type Timers } from '@flotilla/runtime';
import type { SchedulerCore, SchedulerMember } from '@flotilla/scheduler';
import { longWindowMs, type SimulatedMachine, SimulatedMembers } from './simulated-members.ts';
import type { SimulationOutcome } from './simulation.ts';
import { ViolationError } from './violation-error.ts';

/** Virtual time with faults, and then how soon all must be well. */
const busyMs = 40_000;
const mostHealingMs = 20_000;
const clients = 4;

/**
 * Plays the members that replicate a scheduler: they crash, stop as planned, stand still, lose their power and each other, their clocks jump, one is
 * lost for good and replaced. Checked is that ids, timestamps and what was acknowledged never repeat or go back, whoever leads, that
 * timestamps are never ahead of every clock, and that the members find a leader once they can.
 */
export async function simulateMembers(seed: number): Promise<SimulationOutcome> {
  const world = new SimulatedWorld(seed);
  const members = new SimulatedMembers(world);
  const { clock, timers } = world.createRuntime('clients');
  const marks = new GivenMarks(clock);
  let message: string | undefined;
  try {
    await gather(members, marks);
    marks.isBusy = true;
    for (let client = 0; client < clients; client += 1) void useScheduler(members, timers, marks);
    const end = world.nowMs + busyMs;
    const stops = world.random.fork('stops');
    const stopChance = seed % 5 === 0 ? 0.2 : 0;
    while (world.nowMs < end && marks.violation === undefined) {
      await world.advance(world.random.integer(50, 1500));
      if (stops.fraction() < stopChance) stopOne(members, stops);
      await disturb(members, marks);
    }
    await heal(members, marks);
  } catch (error) {
    message = error instanceof ViolationError ? error.message : `error: ${(error as Error).stack}`;
  }
  // Clients stop at the first one, and then nothing goes on.
  message = marks.violation ?? message;
  return {
    seed,
    traceHash: createHash('sha256').update(marks.trace.join(' ')).digest('hex'),
    virtualMs: world.nowMs,
    operations: marks.trace.length,
    regions: 0,
    failure: message === undefined ? undefined : { message, tail: marks.trace.slice(-20) },
    history: undefined,
    elleHistory: undefined,
  };
}

/** The first member alone, then two more that join it. */
async function gather(members: SimulatedMembers, marks: GivenMarks): Promise<void> {
  const { world } = members;
  members.start(members.addMachine());
  for (let count = 2; count <= 3; count += 1) {
    const machine = members.addMachine();
    if (!(await world.runUntil(() => leaderOf(members) !== undefined, mostHealingMs))) {
      throw new ViolationError('liveness: a member alone does not lead');
    }
    join(members, machine);
    await world.runUntil(() => machine.life?.member !== undefined, mostHealingMs);
  }
  if (!(await world.runUntil(() => hasVoters(members, 3), mostHealingMs))) {
    throw new ViolationError('liveness: members that joined do not vote');
  }
  const core = leaderOf(members)?.life?.member?.core;
  void core?.bootstrap(metapb.Store.create({ id: 1_000_000 }), undefined);
  await world.runUntil(() => core?.isBootstrapped === true, mostHealingMs);
  marks.note('gathered');
}

/** Has a machine without data join, if it can be done now. */
function join(members: SimulatedMembers, machine: SimulatedMachine): void {
  const leader = leaderOf(members);
  if (leader === undefined) return;
  void members
    .call(leader, (member) => member.membership.addMember(machine.address, machine.address, false))
    .then((outcome) => {
      if (outcome?.answer !== undefined && machine.life === undefined) members.start(machine, outcome.answer);
    });
}

function leaderOf(members: SimulatedMembers): SimulatedMachine | undefined {
  return members.running().find(({ life }) => life?.member?.core !== undefined);
}

function hasVoters(members: SimulatedMembers, count: number): boolean {
  const leader = leaderOf(members)?.life?.member;
  return leader?.describeMembers().filter(({ isVoter }) => isVoter).length === count;
}

/** Begins a planned stop, mostly of the leader. The next fault may meet the hand-over. */
function stopOne(members: SimulatedMembers, random: Random): void {
  const any = members.machines[random.integer(0, members.machines.length)] as SimulatedMachine;
  void members.stop((random.fraction() < 0.7 ? leaderOf(members) : undefined) ?? any);
}

async function disturb(members: SimulatedMembers, marks: GivenMarks): Promise<void> {
  const { machines, world } = members;
  const { random } = world;
  const machine = machines[random.integer(0, machines.length)]!;
  const { life } = machine;
  switch (random.integer(0, 10)) {
    case 0:
    case 1:
      members.kill(leaderOf(members) ?? machine, random.integer(0, 2) === 0 ? 'power' : 'process');
      return;
    case 2:
    case 3:
      for (const each of machines) if (each.life === undefined) members.start(each);
      return;
    case 4:
      return cutOff(members, (leaderOf(members) ?? machine).address);
    case 5:
      members.cuts.clear();
      members.lossRate = random.integer(0, 2) * random.fraction() * 0.3;
      return;
    case 6:
      members.mostSyncMs = random.integer(0, 3) === 0 ? 800 : 5;
      return;
    case 7:
      life?.runtime.clock.jumpWall(random.integer(-600_000, 600_000));
      if (life !== undefined) marks.noteClock(life.runtime.clock.wallMs());
      return;
    default: {
      // A process that stands still, and goes on as if nothing had been.
      const paused = (leaderOf(members) ?? machine).life;
      paused?.runtime.pause();
      if (random.integer(0, 2) === 0) outrunReservation(members, paused, marks);
      await world.advance(random.integer(200, 4000));
      if (paused?.isOver === false) paused.runtime.resume();
    }
  }
}

/** Sets the clocks of the others beyond what a leader has reserved. Its heir then gives out timestamps while the leader still has some left. */
function outrunReservation(members: SimulatedMembers, leader: SimulatedMachine['life'], marks: GivenMarks): void {
  const beyondMs = Number(marks.latest.timestamp >> 18n) + 2 * longWindowMs;
  for (const { life } of members.running()) {
    if (life === undefined || life === leader) continue;
    const { clock } = life.runtime;
    clock.jumpWall(Math.max(0, beyondMs - clock.wallMs()));
    marks.noteClock(clock.wallMs());
  }
}

/** Cuts a member off from the others, in both directions or in one. */
function cutOff({ cuts, machines, world }: SimulatedMembers, address: string): void {
  const way = world.random.integer(0, 3);
  for (const other of machines) {
    if (other.address === address) continue;
    if (way !== 1) cuts.add(`${address} ${other.address}`);
    if (way !== 2) cuts.add(`${other.address} ${address}`);
  }
}

/** Ends all faults but one machine, which is lost for good; another takes its place. */
async function heal(members: SimulatedMembers, marks: GivenMarks): Promise<void> {
  const { machines, world } = members;
  members.cuts.clear();
  members.lossRate = 0;
  members.mostSyncMs = 3;
  const lost = machines[world.random.integer(0, machines.length)]!;
  // A stop that ended later would take a second member away.
  for (const machine of machines) if (machine === lost || machine.life?.isStopping) members.kill(machine, 'process');
  for (const machine of machines) if (machine !== lost && machine.life === undefined) members.start(machine);
  marks.note(`healing without ${lost.address}`);
  const before = marks.latest.timestamp;
  const goesOn = (): boolean => leaderOf(members) !== undefined && marks.latest.timestamp > before;
  if (!(await world.runUntil(goesOn, mostHealingMs))) {
    throw new ViolationError('liveness: two of three members do not go on');
  }
  const lostId = memberIdAt(members, lost.address);
  const successor = members.addMachine();
  const isReplaced = (): boolean => hasVoters(members, 3) && memberIdAt(members, lost.address) === undefined;
  for (let attempt = 0; !isReplaced() && attempt < 40; attempt += 1) {
    const leader = leaderOf(members);
    if (leader !== undefined && lostId !== undefined)
      void members.call(leader, (member) => member.membership.removeMember(lostId));
    await world.advance(500);
    if (successor.life === undefined) join(members, successor);
  }
  if (!isReplaced()) throw new ViolationError('liveness: a lost member cannot be replaced');
  marks.isBusy = false;
  await world.advance(5000);
}

function memberIdAt(members: SimulatedMembers, address: string): number | undefined {
  const known = leaderOf(members)?.life?.member?.members ?? [];
  return known.find(({ name }) => name === address)?.memberId;
}

/** A client that takes ids and timestamps, and moves the safe point, of whichever member leads as far as it can tell. */
async function useScheduler(members: SimulatedMembers, timers: Timers, marks: GivenMarks): Promise<void> {
  const { random } = members.world;
  while (marks.isBusy && marks.violation === undefined) {
    const running = members.running().filter(({ life }) => life?.member?.core !== undefined);
    const machine = running[random.integer(0, Math.max(1, running.length))];
    if (machine !== undefined) await useOnce(members, machine, random.integer(0, 4), marks);
    await timers.sleep(random.integer(1, 60));
  }
}

async function useOnce(
  members: SimulatedMembers,
  machine: SimulatedMachine,
  what: number,
  marks: GivenMarks,
): Promise<void> {
  const call = async <Answer>(act: (core: SchedulerCore) => Promise<Answer>): Promise<Answer | undefined> => {
    const outcome = await members.call(machine, async (member: SchedulerMember) => {
      if (member.core === undefined) throw new Error('not the leader');
      return act(member.core);
    });
    return outcome?.answer;
  };
  const before = { ...marks.latest };
  if (what === 0) {
    marks.takeId(before.id, await call((core) => core.ids.allocate()));
  } else if (what === 1) {
    marks.takeTimestamp(before.timestamp, await call((core) => core.timestamps.allocate()));
  } else {
    marks.asked += 1;
    // A safe point of 0 changes nothing, and so shows what the member holds.
    const wanted = what === 2 ? marks.asked : 0;
    marks.takeSafePoint(before.safePoint, await call((core) => core.updateGcSafePoint(wanted)));
  }
}

/**
 * The highest values that the scheduler has given out. Each new value must be above all of its kind that were given out before it was
 * requested.
 */
class GivenMarks {
  readonly trace: string[] = [];
  latest = { id: 0, timestamp: 0n, safePoint: 0 };
  /** The highest safe point that was ever asked for. */
  asked = 0;
  violation: string | undefined;
  isBusy = false;
  readonly #ids = new Set<number>();
  readonly #timestamps = new Set<bigint>();
  readonly #trueClock: Clock;
  /** The furthest that a member's clock has been ahead. Nothing else may move the timestamps ahead of the true time. */
  #clockLeadMs = 0;

  constructor(trueClock: Clock) {
    this.#trueClock = trueClock;
  }

  noteClock(wallMs: number): void {
    this.#clockLeadMs = Math.max(this.#clockLeadMs, wallMs - this.#trueClock.wallMs());
  }

  note(line: string): void {
    this.trace.push(line);
  }

  takeId(before: number, id: number | undefined): void {
    if (id === undefined) return;
    this.note(`id ${id}`);
    if (this.#ids.has(id)) this.violation ??= `ids: ${id} was given out twice`;
    if (id <= before) this.violation ??= `ids: ${id} was given out after ${before}`;
    this.#ids.add(id);
    this.latest.id = Math.max(this.latest.id, id);
  }

  takeTimestamp(before: bigint, given: schedulerpb.Timestamp | undefined): void {
    if (given === undefined) return;
    const timestamp = (BigInt(given.physical) << 18n) + BigInt(given.logical);
    this.note(`timestamp ${given.physical}.${given.logical}`);
    if (this.#timestamps.has(timestamp)) this.violation ??= `timestamps: ${timestamp} was given out twice`;
    if (timestamp <= before) this.violation ??= `timestamps: ${timestamp} was given out after ${before}`;
    const leadMs = given.physical - this.#trueClock.wallMs() - this.#clockLeadMs;
    if (leadMs > 1) this.violation ??= `time: ${timestamp} is ${leadMs} ms ahead of every clock`;
    this.#timestamps.add(timestamp);
    if (timestamp > this.latest.timestamp) this.latest.timestamp = timestamp;
  }

  takeSafePoint(before: number, safePoint: number | undefined): void {
    if (safePoint === undefined) return;
    this.note(`safe point ${safePoint}`);
    if (safePoint < before) this.violation ??= `state: the safe point ${before} was acknowledged, and is ${safePoint}`;
    this.latest.safePoint = Math.max(this.latest.safePoint, safePoint);
  }
}
