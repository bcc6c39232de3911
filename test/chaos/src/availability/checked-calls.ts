import { setTimeout as sleep } from 'node:timers/promises';
import type { Database } from 'flotilla';
import type { CallKind } from './call-record.ts';

/** A result that breaks a guarantee. */
export class Violation extends Error {}

/** Makes one call of a kind. @throws {Violation} for a wrong result, and the call's own error otherwise. */
export type CheckedCalls = Record<Exclude<CallKind, 'etcd' | 'watch'>, () => Promise<void>>;

/** A change that is older than this does not count as the service of a watch. */
const freshMs = 2_000;

/** The calls of one caller, on keys of its own. Each checks its result against the outcomes of the earlier ones. */
export function checkedCalls(db: Database, name: string, timeoutMs: number): CheckedCalls {
  const items = db.collection<number>(`items-${name}`);
  const acknowledged = { put: 0, transaction: 0, token: 0n };
  const counted = { acknowledged: 0, least: 0, most: 0 };
  let rawValue = 0;
  const increment = async (): Promise<void> => {
    const { least } = counted;
    counted.most += 1;
    const value = await items.increment('counter').catch((error: { readonly code?: string }) => {
      if (error.code !== 'outcomeUnknown') counted.most -= 1;
      throw error;
    });
    counted.acknowledged += 1;
    counted.least = Math.max(counted.least, counted.acknowledged, value);
    demand(value > least && value <= counted.most, `an increment gave ${value}, not ${least + 1} to ${counted.most}`);
  };
  return {
    async raw() {
      // A write of unknown outcome may be applied late, so each value has a key of its own.
      rawValue += 1;
      await db.put(`${name}/${rawValue}`, 'x');
      demand((await db.get(`${name}/${rawValue}`)) === 'x', 'a raw key that was put is not there');
    },
    async put() {
      const nowMs = Date.now();
      await items.put(`put/${nowMs}`, nowMs);
      acknowledged.put = nowMs;
    },
    async get() {
      const { put } = acknowledged;
      demand(((await items.get(`put/${put}`)) ?? 0) === put, 'a key that was put is not there');
    },
    async counter() {
      const outcomes = await Promise.allSettled([1, 2, 3, 4].map(increment));
      const errors = outcomes.flatMap((outcome): unknown[] => (outcome.status === 'rejected' ? [outcome.reason] : []));
      if (errors.length > 0) throw errors.find((error) => error instanceof Violation) ?? errors[0];
    },
    async expiry() {
      await items.put('brief', 1, { ttlMs: 50 });
      await sleep(100);
      await items.get('brief');
    },
    // The two keys lie in different regions.
    async transaction() {
      acknowledged.transaction = await db.transaction(async (tx) => {
        const [one, other] = [Number((await tx.get(name)) ?? 0), (await tx.in(items).get('twin')) ?? 0];
        demand(one === other && one >= acknowledged.transaction, `a transaction read ${one} and ${other}`);
        tx.put(name, String(one + 1));
        tx.in(items).put('twin', one + 1);
        return one + 1;
      });
    },
    async lock() {
      // The lock of a holder whose release was lost is taken until its lease ends, so each call has a lock of its own.
      const lock = await db.locks.acquire(`${name}/${Date.now()}`, { timeoutMs });
      demand(lock.fencingToken > acknowledged.token, 'a fencing token has not grown');
      acknowledged.token = lock.fencingToken;
      await lock.release();
    },
  };
}

/** Watches the caller's puts, and calls `onFresh` with the time of each that arrives soon. Ends only with an error. */
export async function watchPuts(db: Database, name: string, onFresh: (putAtMs: number) => void): Promise<void> {
  const seen = new Set<string>();
  for await (const change of db.collection<number>(`items-${name}`).watch({ prefix: 'put/' })) {
    if (change.type !== 'put') continue;
    demand(!seen.has(change.key), 'a watch reported a change twice');
    seen.add(change.key);
    if (Date.now() - change.value < freshMs) onFresh(change.value);
  }
}

function demand(holds: boolean, text: string): void {
  if (!holds) throw new Violation(text);
}
