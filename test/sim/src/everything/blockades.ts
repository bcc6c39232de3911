// In a blockade a crowd of one client's calls is stuck, and a bystander in the same client makes calls that need nothing which is blocked.
// The blockade lasts until the bystander is done. So a bystander that waits behind the crowd runs into its timeout, on any machine.

import { oneOf } from '../draws.ts';
import { type Caller, usualNeeds } from './caller.ts';
import type { Blockade } from './everything-plan.ts';
import type { Need, View } from './history.ts';
import { collectionOf, keyOf, type Place } from './query.ts';
import { noteNumber } from './read-calls.ts';
import { increment } from './write-calls.ts';

/** How a stage blocks. */
export interface Blocker {
  /** How many calls get stuck: far more than a client runs at a time. */
  readonly crowd: number;
  /** The time that the crowd gets after the blockade. */
  readonly recoveryMs: number;
  /** The time after which every replica has a watermark, if a client keeps reading nearby. */
  readonly warmUpMs: number;
  /** Takes a majority away: from the region of `aside`, from the scheduler, or from everything. The result gives it back. */
  block(what: Exclude<Blockade, 'lock'>): () => void;
}

const held: Place = 'aside/held';
/** Faults are healed only once all calls have ended, for which the simulation waits two minutes. */
const crowdTimeoutMs = 60_000;
const bystanderRounds = 4;
const blockedNeeds: Record<Blockade, readonly Need[]> = {
  lock: ['aside'],
  region: ['aside'],
  scheduler: ['scheduler'],
  majority: ['scheduler', 'leaders'],
};

/** Plays one blockade. In one of the majority, the caller's client has to be one that makes no other calls. */
export async function playBlockade(blockade: Blockade, caller: Caller, blocker: Blocker): Promise<void> {
  const { history, timers } = caller.scene;
  // With a lock the bystander is in the crowd's collection, and so in its region.
  const own: Place = blockade === 'region' ? 'counters/own' : 'aside/own';
  const bystanderCalls = bystanderCallsOf(blockade, caller, own);
  await increment(caller, own, { kind: 'increment' });
  // The client learns its routes, and the replicas get watermarks.
  await read(caller, own, usualNeeds, blockade === 'majority');
  for (let leftMs = blockade === 'majority' ? blocker.warmUpMs : 0; leftMs > 0; leftMs -= 200) {
    await timers.sleep(200);
    await read(caller, own, usualNeeds, true);
  }
  let crowd: Promise<unknown>[] = [];
  const whileBlocked = async (): Promise<void> => {
    crowd = Array.from({ length: blocker.crowd }, () => stuckCall(blockade, caller));
    for (let round = 0; round < bystanderRounds; round += 1) {
      await timers.sleep(caller.random.integer(20, 150));
      await oneOf(caller.random, bystanderCalls)();
    }
  };
  const ends = blockedNeeds[blockade].map((need) => history.beginOutage(need));
  if (blockade === 'lock') await whileLocked(caller, whileBlocked);
  else await whileBlocked().finally(blocker.block(blockade));
  for (const end of ends) end(blocker.recoveryMs);
  await Promise.all(crowd);
}

async function whileLocked(caller: Caller, work: () => Promise<void>): Promise<void> {
  const { database } = caller.client;
  const holder = { kind: 'lock holder', footprint: [], needs: [] };
  await caller.call(holder, () =>
    database.transaction(
      async (tx) => {
        await tx.in(database.collection<number>('aside')).getForUpdate(keyOf(held));
        if (tx.attempt === 1) await tx.outside(work);
      },
      { timeoutMs: crowdTimeoutMs },
    ),
  );
}

function stuckCall(blockade: Blockade, caller: Caller): Promise<unknown> {
  const needs = [...usualNeeds, 'aside' as const];
  if (blockade === 'region' && caller.random.fraction() < 0.3) return read(caller, held, needs, false, crowdTimeoutMs);
  return increment(caller, held, { kind: 'stuck increment', needs }, crowdTimeoutMs);
}

function bystanderCallsOf(blockade: Blockade, caller: Caller, own: Place): (() => Promise<unknown>)[] {
  if (blockade === 'majority') return [() => read(caller, own, ['calm', 'routes'], true)];
  if (blockade === 'scheduler') return [() => read(caller, own, ['calm', 'routes', 'leaders'], false)];
  const { database } = caller.client;
  const transact = () =>
    caller.call({ kind: "bystander's transaction", footprint: [own] }, (beginRun) =>
      database.transaction(async (tx) => {
        const value = await tx.in(database.collection<number>(collectionOf(own))).get(keyOf(own));
        noteNumber(beginRun(), own, value);
      }),
    );
  return [
    () => read(caller, own, usualNeeds, false),
    () => read(caller, own, usualNeeds, true),
    () => increment(caller, own, { kind: "bystander's increment" }),
    transact,
  ];
}

function read(
  caller: Caller,
  place: Place,
  needs: readonly Need[],
  isNearby: boolean,
  timeoutMs?: number,
): Promise<unknown> {
  const maxStaleMs = isNearby ? 60_000 : undefined;
  const view: View = maxStaleMs === undefined ? { type: 'key' } : { type: 'nearby', maxStaleMs };
  const numbers = caller.client.database.collection<number>(collectionOf(place));
  return caller.call({ kind: `get of ${place}`, view, needs, footprint: [place] }, async (beginRun) => {
    const value = await numbers.get(keyOf(place), { maxStaleMs, timeoutMs });
    noteNumber(beginRun(), place, value);
  });
}
