import type { Mutant } from '../mutant.ts';

function mutant(id: string, description: string, module: string, find: string, replace: string): Mutant {
  return { id, description, profile: 'everything', edits: [{ module, find, replace }] };
}

/** Bugs by which a transaction starves beside streams of writers, or makes their calls fail. */
export const reservationMutants: readonly Mutant[] = [
  mutant(
    'reservation-ignored',
    'a leader tells every transaction that has lost a run that it has its keys, and keeps nobody from them',
    'mvcc/reservation-requests',
    'reservations.join(context, request)',
    'undefined',
  ),
  mutant(
    'reservation-unbounded',
    'a writer that has waited for most of its time cannot end a reservation',
    'mvcc/reservations/key-reservations',
    'writer.overrules !== true',
    'true',
  ),
  mutant(
    'reservation-unbounded-in-line',
    'a transaction that has waited in line for most of its time cannot end a reservation',
    'mvcc/reservations/key-reservations',
    'long.length === 0',
    'true',
  ),
  mutant(
    'reservation-taken-for-busy',
    'a writer asks a store again and again during a reservation, as a request that admission counts',
    'client/region-call',
    'regionError.serverIsBusy?.claim !== undefined',
    'false',
  ),
  mutant(
    'overruled-reservation-returns',
    'a slow transaction runs again after a writer has ended its reservation',
    'txn-client/contention/reservation',
    'this.#failure ??= overruled()',
    'void 0',
  ),
  mutant(
    'reservation-loses-to-expiry',
    'an entry that expires under a reservation costs the run',
    'mvcc/transaction-store',
    '!this.#reservations.outlastsExpiry(request, key)',
    'true',
  ),
  mutant(
    'reservation-loses-to-lock',
    'the holder of a lock inside a reserved range may write its key',
    'mvcc/reservations/key-reservations',
    '!reservation.isGranted(place)',
    'true',
  ),
  mutant(
    'reservation-ends-while-computing',
    'a reservation ends a second after its last renewal, however long the lost run took',
    'mvcc/reservation-requests',
    'Math.min(busyMs, maxBusyMs)',
    '0',
  ),
  mutant(
    'one-lock-for-each-run',
    'a closure that locks busy keys in turn loses a run for each',
    'txn-client/commit/key-locker',
    'catchesUp || this.#tx.takesNewest',
    'this.#tx.takesNewest',
  ),
  mutant(
    'snapshot-behind-lock',
    'a transaction locks a newer value, and goes on reading its former snapshot',
    'txn-client/transaction/transaction-reads',
    'this.#caughtUpTo = now;',
    '',
  ),
  mutant(
    'commit-beside-read',
    'a transaction commits while one of its reads is under way',
    'txn-client/transaction/open-calls',
    'return this.#reads > 0;',
    'return false;',
  ),
];
