import { DamageError, DamageList, dataRanges, type Engine, type KeyRange, ownRecordsRange } from '@flotilla/engine';
import type { LoadedRegion } from '../load-regions.ts';
import type { MachineKinds } from '../machine/machine-kinds.ts';
import { gapsBetween } from '../unowned-data.ts';

/**
 * Refuses a store whose records of itself and of its regions are damaged. No other store has them, and a replica that has forgotten its
 * members or its applied index cannot be trusted with a vote.
 *
 * @throws {DamageError}
 */
export async function verifyOwnRecords(kvEngine: Engine): Promise<void> {
  await kvEngine.integrity?.verify([ownRecordsRange]);
}

/**
 * Refuses a store on which the region of a state machine is damaged. The machine cannot be loaded, so the replica cannot apply its log,
 * as it has to before it is rebuilt. Then forgets the damage of keys that no replica here has; their data have been deleted.
 *
 * @throws {DamageError}
 */
export async function settleDamage(
  kvEngine: Engine,
  regions: readonly LoadedRegion[],
  kinds: MachineKinds,
): Promise<void> {
  const { integrity } = kvEngine;
  if (integrity === undefined || integrity.damage.length === 0) return;
  const rangesOf = ({ region }: LoadedRegion): KeyRange[] => dataRanges(region.startKey, region.endKey);
  const machines = regions.filter(({ region, isApplying }) => !isApplying && kinds.ofRegion(region) !== undefined);
  const damage = new DamageList(integrity.damage).within(machines.flatMap(rangesOf));
  if (damage.length > 0) throw new DamageError(damage, kvEngine.path);
  const owned = [ownRecordsRange, ...regions.flatMap(rangesOf)];
  const gaps = gapsBetween(owned.map(({ start, end }) => ({ startKey: start, endKey: end ?? new Uint8Array(0) })));
  await kvEngine.write(kvEngine.batch(), { sync: true });
  await integrity.repaired(gaps.map(({ startKey, endKey }) => ({ start: startKey, end: endKey })));
}
