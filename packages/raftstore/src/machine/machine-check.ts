import type { errorpb, metapb } from '@flotilla/protocol';
import type { Operation } from '../apply/command.ts';
import { invalidRequest, serverIsBusy } from '../region-error.ts';
import type { MachineKinds } from './machine-kinds.ts';

/**
 * The error for a command that may not access its keys. A machine's keys are reached only by calls of that machine, and
 * only once its region is split off. `RegionMachineFamily` has the exceptions.
 */
export function checkMachineKeys(
  operations: readonly Operation[],
  region: metapb.Region,
  kinds: MachineKinds,
): errorpb.Error | undefined {
  for (let position = 0; position < operations.length; position += 1) {
    const operation = operations[position] as Operation;
    if (operation.type === 'call') {
      const kind = kinds.ofKey(operation.key);
      if (kind === undefined)
        return invalidRequest(`requests[${position}].key`, 'no machine of this store has the key');
      if (kinds.ofRegion(region) === undefined) return machineNotSplitOff(kind.name);
      continue;
    }
    const owner = operation.type === 'snap' ? kinds.ofRegion(region) : kinds.ofKey(operation.key);
    if (owner === undefined) continue;
    const isRead = operation.type === 'get' || operation.type === 'snap';
    if (kinds.isOfFamily(owner) && (isRead || kinds.ofRegion(region) === undefined)) continue;
    return invalidRequest(
      `requests[${position}]`,
      `the keys belong to the machine ${owner.name}, whose calls alone reach them`,
    );
  }
  return undefined;
}

/** The machine's region is still part of a larger one, whose leader has it split off. Nothing took effect. */
export function machineNotSplitOff(name: string): errorpb.Error {
  return serverIsBusy(`the region of the machine ${name} is yet to be split off`);
}

/**
 * The error for a split, at the keys or without keys in the middle, that would divide a machine's range: that range
 * stays in one region.
 */
export function checkMachineSplit(
  splitKeys: readonly Uint8Array[],
  region: metapb.Region,
  kinds: MachineKinds,
): errorpb.Error | undefined {
  const kind = kinds.ofRegion(region) ?? kinds.partedBy(splitKeys);
  return kind === undefined
    ? undefined
    : invalidRequest('splitKeys', `the keys of the machine ${kind.name} stay in one region`);
}
