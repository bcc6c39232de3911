import type { Database } from 'flotilla';

/** One call of a burst, which writes a new key. */
export type Call = () => Promise<unknown>;

/** The kinds of call that are measured. */
export const burstKinds = ['put', 'indexed put', 'update', 'transaction'] as const;

/** One of `burstKinds`. */
export type BurstKind = (typeof burstKinds)[number];

/** The callers with which the best rate is measured, each making one call after another. */
const callers = 256;

/** Prepares a collection for calls of one kind. */
export async function callOf(db: Database, kind: BurstKind): Promise<Call> {
  const items = db.collection<{ number: number }>(kind);
  if (kind === 'indexed put') await items.createIndex('number', { on: 'number', unique: true });
  let number = 0;
  if (kind === 'update') return () => items.update(`key ${++number}`, () => ({ number }));
  if (kind !== 'transaction') return () => items.put(`key ${++number}`, { number });
  return () =>
    db.transaction(async (tx) => {
      const key = `key ${++number}`;
      tx.in(items).put(key, (await tx.in(items).get(key)) ?? { number });
    });
}

/** The calls that succeed within a time, if there are never too many at once. */
export async function bestCountOf(call: Call, ms: number): Promise<number> {
  const endMs = performance.now() + ms;
  let done = 0;
  const caller = async (): Promise<void> => {
    while (performance.now() < endMs) {
      if ((await call().then(succeeded, timedOut)) && performance.now() < endMs) done += 1;
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
  if (done === 0) throw new Error(`no call has succeeded within ${ms} ms`);
  return done;
}

/** The calls that succeed out of `count`, which are all made in one turn. */
export async function doneOfBurst(call: Call, count: number): Promise<number> {
  const outcomes = await Promise.all(Array.from({ length: count }, () => call().then(succeeded, timedOut)));
  return outcomes.filter(Boolean).length;
}

function succeeded(): boolean {
  return true;
}

/** Any other failure ends the suite. */
function timedOut(error: Error & { readonly code?: string }): boolean {
  if (error.code === 'unavailable' || error.code === 'outcomeUnknown' || error.code === 'lockTimeout') return false;
  throw error;
}
