import type { Mutant } from './mutant.ts';
import { applicationMutants } from './mutants/application-mutants.ts';
import { applyMutants } from './mutants/apply-mutants.ts';
import { archiveMutants } from './mutants/archive-mutants.ts';
import { checkedCommitMutants } from './mutants/checked-commit-mutants.ts';
import { clientMutants } from './mutants/client-mutants.ts';
import { collectionMutants } from './mutants/collection-mutants.ts';
import { columnCacheMutants } from './mutants/column-cache-mutants.ts';
import { diskMutants } from './mutants/disk-mutants.ts';
import { electionMutants } from './mutants/election-mutants.ts';
import { fileMutants } from './mutants/file-mutants.ts';
import { handoverMutants } from './mutants/handover-mutants.ts';
import { healingMutants } from './mutants/healing-mutants.ts';
import { hostileMutants } from './mutants/hostile-mutants.ts';
import { indexMutants } from './mutants/index-mutants.ts';
import { levelMutants } from './mutants/level-mutants.ts';
import { livenessMutants } from './mutants/liveness-mutants.ts';
import { logMutants } from './mutants/log-mutants.ts';
import { memberMutants } from './mutants/member-mutants.ts';
import { nearbyMutants } from './mutants/nearby-mutants.ts';
import { orderMutants } from './mutants/order-mutants.ts';
import { overloadMutants } from './mutants/overload-mutants.ts';
import { patchMutants } from './mutants/patch-mutants.ts';
import { queueMutants } from './mutants/queue-mutants.ts';
import { readMutants } from './mutants/read-mutants.ts';
import { recoveryMutants } from './mutants/recovery-mutants.ts';
import { regionMutants } from './mutants/region-mutants.ts';
import { reservationMutants } from './mutants/reservation-mutants.ts';
import { roundTripMutants } from './mutants/round-trip-mutants.ts';
import { schedulingMutants } from './mutants/scheduling-mutants.ts';
import { sessionMutants } from './mutants/session-mutants.ts';
import { shortcutMutants } from './mutants/shortcut-mutants.ts';
import { storageMutants } from './mutants/storage-mutants.ts';
import { transactionMutants } from './mutants/transaction-mutants.ts';
import { whereMutants } from './mutants/where-mutants.ts';

/** Every planted bug that has to be caught. */
export const mutants: readonly Mutant[] = [
  ...electionMutants,
  ...logMutants,
  ...fileMutants,
  ...levelMutants,
  ...readMutants,
  ...applyMutants,
  ...regionMutants,
  ...storageMutants,
  ...healingMutants,
  ...schedulingMutants,
  ...transactionMutants,
  ...collectionMutants,
  ...hostileMutants,
  ...indexMutants,
  ...roundTripMutants,
  ...checkedCommitMutants,
  ...nearbyMutants,
  ...orderMutants,
  ...patchMutants,
  ...reservationMutants,
  ...sessionMutants,
  ...archiveMutants,
  ...handoverMutants,
  ...queueMutants,
  ...applicationMutants,
  ...shortcutMutants,
  ...memberMutants,
  ...clientMutants,
  ...recoveryMutants,
  ...livenessMutants,
  ...diskMutants,
  ...overloadMutants,
  ...whereMutants,
  ...columnCacheMutants,
];

/** @throws {RangeError} when there is no mutant `id`. */
export function findMutant(id: string): Mutant {
  const found = mutants.find((mutant) => mutant.id === id);
  if (found === undefined) throw new RangeError(`there is no mutant ${id}`);
  return found;
}
