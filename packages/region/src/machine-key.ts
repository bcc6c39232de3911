// Each group of a machine that a program defines has a range of keys:   'n' 00 ff   name   00   number of the group
import { compareKeys, type KeyRange, prefixEnd } from './key-range.ts';

/** A raft group of a program's machine. */
export interface MachineGroup {
  readonly name: string;
  readonly number: number;
}

/** The grants on a machine are those on the collection with this prefix before its name, and the ids of its instances are the keys. */
export const machineCollectionPrefix = 'machine:';

const prefix = Uint8Array.of(0x6e, 0x00, 0xff);

/** The keys of all groups. */
export const allGroupsRange: KeyRange = { startKey: prefix, endKey: prefixEnd(prefix) };

/** The keys of a group. Its name is ASCII without a zero, and its number is below 255. */
export function groupRange({ name, number }: MachineGroup): KeyRange {
  const keyOf = (last: number): Uint8Array => Uint8Array.of(...prefix, ...Buffer.from(name, 'latin1'), 0, last);
  return { startKey: keyOf(number), endKey: keyOf(number + 1) };
}

/** The group in whose range a key of the cluster lies, if any. */
export function groupOfKey(key: Uint8Array): MachineGroup | undefined {
  if (key[0] !== prefix[0] || key[1] !== prefix[1] || key[2] !== prefix[2]) return undefined;
  const end = key.indexOf(0, prefix.length);
  const number = end < 0 ? undefined : key[end + 1];
  if (number === undefined || number === 0xff) return undefined;
  return { name: String.fromCharCode(...key.subarray(prefix.length, end)), number };
}

/** The group whose range is exactly this one, if any. */
export function groupOfRange({ endKey, startKey }: KeyRange): MachineGroup | undefined {
  const group = groupOfKey(startKey);
  if (group === undefined) return undefined;
  const own = groupRange(group);
  return compareKeys(own.startKey, startKey) === 0 && compareKeys(own.endKey, endKey) === 0 ? group : undefined;
}
