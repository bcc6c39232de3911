import { kvrpcpb } from '@flotilla/protocol';
import { Deadline, SimulatedWorld } from '@flotilla/runtime';
import { ReservationQueue } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import type { ClientDependencies } from '../src/client/client-dependencies.ts';
import { SharedLockWaits } from '../src/client/shared-lock-waits.ts';
import { Reservation } from '../src/contention/reservation.ts';
import { TransactionError } from '../src/input/transaction-error.ts';
import { CallTime } from '../src/time/call-time.ts';

const key = Buffer.from('k');
const refusal = new TransactionError('rejected', 'the leader takes no reservation');

// Two reservations could otherwise hand such a wait to each other for ever, and a store in their process would leave no turn to anything else.
test('a reservation begins no wait for a lock that it knows only from a wait that has ended', async () => {
  for (let continuations = 0; continuations < 8; continuations += 1) {
    const runtime = new SimulatedWorld(1).createRuntime('client');
    const waits = new SharedLockWaits();
    const asked: string[] = [];
    const deps = {
      runtime,
      config: { timeoutMs: 10_000 },
      maxWaitMs: 500,
      resolver: { waits, reservations: new ReservationQueue(), hasEnded: () => false },
      requests: { single: async (name: string) => asked.push(name), byClusterKey: () => Promise.reject(refusal) },
    } as unknown as ClientDependencies;
    const lock = kvrpcpb.LockInfo.create({ key, primaryLock: key, lockVersion: 2n });
    const waiting = waits.join(lock, new Deadline(runtime, {}), async () => {
      for (let left = continuations; left > 0; left -= 1) await undefined;
    });
    const reservation = new Reservation(1n, deps).add({ written: [key], read: [], ranges: [] });
    expect(await Promise.all([reservation.take(new CallTime(deps)), waiting])).toEqual(['local', 0]);
    expect(asked).toEqual([]);
  }
});
