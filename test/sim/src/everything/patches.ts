// The feature `patches`. An item is patched so that it becomes a drawn value whatever it was before, and so is judged as a put that never
// conflicts. A counter is patched by a number that no other write adds, and so is judged as an increment.
import type { Collection, Patch, TransactionCollection } from '@flotilla/transaction';
import { type Caller, itemAt } from './caller.ts';
import type { Run } from './history.ts';
import type { Item, Place } from './query.ts';

const optionalFields = ['email', 'team', 'aliases', 'isGone', 'seen', 'padding'] as const;

/** Replaces an item, by a call of its own. */
export function patchItem(caller: Caller, key: string, ttlMs: number | undefined): Promise<unknown> {
  const value = caller.drawItem(key);
  return caller.call(caller.writing('patch', [key], true), (beginRun) => {
    beginRun().writes.push({ type: 'put', place: itemAt(key), value, ttlMs, isPatch: true });
    return caller.items.patch(key, patchTo(value), { keepTtl: false, ttlMs });
  });
}

/** Replaces an item in a transaction. */
export function patchItemIn(items: TransactionCollection<Item>, key: string, value: Item, run: Run): void {
  items.patch(key, patchTo(value), { keepTtl: false });
  run.writes.push({ type: 'put', place: itemAt(key), value, isPatch: true });
}

/** Adds to a counter, by a single write or by a transaction that does nothing else. */
export function patchCounter(caller: Caller, key: string): Promise<unknown> {
  const place: Place = `counters/${key}`;
  const { database } = caller.client;
  const counters = database.collection<number>('counters') as Collection<number>;
  const intent = { kind: 'patch of a counter', footprint: [place], takesLocks: true };
  if (caller.patchesRandom.fraction() < 0.7) {
    return caller.call(intent, (beginRun) =>
      caller.transact(async (tx) => patchCounterIn(caller, tx.in(counters), key, beginRun())),
    );
  }
  const by = caller.scene.nextId();
  return caller.call(intent, async (beginRun) => {
    const { writes } = beginRun();
    writes.push({ type: 'increment', place, by });
    writes[0] = { type: 'increment', place, by, sum: await counters.patch(key, { increment: by, initial: 0 }) };
  });
}

/** Adds to a counter in a transaction. */
export function patchCounterIn(caller: Caller, counters: TransactionCollection<number>, key: string, run: Run): void {
  const by = caller.scene.nextId();
  counters.patch(key, { increment: by, initial: 0 });
  run.writes.push({ type: 'increment', place: `counters/${key}`, by, isPatch: true });
}

function patchTo(value: Item): Patch<Item> {
  return {
    set: { ...value },
    remove: optionalFields.filter((field) => value[field] === undefined),
    initial: {} as Item,
  };
}
