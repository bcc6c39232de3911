import { machineRange, parseRecordKey } from '@flotilla/coordination/machine';

/** Whether a record belongs to the coordination machine, which alone writes it. */
export function isMachineRecord(key: Uint8Array): boolean {
  return key[0] === machineRange.start[0];
}

/** What a record of the coordination machine is, as far as an archive tells them apart. */
export function machineRecordKind(key: Uint8Array): 'change' | 'lease' | 'account' | 'other' {
  const type = parseRecordKey(key)?.type;
  if (type === 'revision') return 'change';
  if (type === 'lease') return type;
  return type === 'accounts' || type === 'user' || type === 'role' ? 'account' : 'other';
}

/** The revision of a change's record; 0 for any other record. */
export function revisionOf(key: Uint8Array): number {
  const parsed = parseRecordKey(key);
  return parsed?.type === 'revision' ? parsed.revision : 0;
}
