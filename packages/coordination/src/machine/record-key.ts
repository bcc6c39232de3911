import { asBuffer } from '@flotilla/protocol';

/** The keys of the machine: from the letter `m` up to the next one. */
export const machineRange = { start: Uint8Array.of(0x6d), end: Uint8Array.of(0x6e) };

const revisionLetter = 0x72;
const leaseLetter = 0x6c;
const stateLetter = 0x73;
const accountLetter = 0x61;
const serverLetter = 0x6e;
/** The kinds of account records: the state shared by all accounts, a user, and a role. */
const accountKinds = { accounts: 0x73, user: 0x75, role: 0x72 } as const;

/** The keys of all changes. */
export const historyRange = {
  start: Uint8Array.of(0x6d, revisionLetter),
  end: Uint8Array.of(0x6d, revisionLetter + 1),
};

/** The keys of all records of accounts. */
export const accountsRange = {
  start: Uint8Array.of(0x6d, accountLetter),
  end: Uint8Array.of(0x6d, accountLetter + 1),
};

/** The key of the state that cannot be derived from other records. */
export const stateKey: Uint8Array = Uint8Array.of(0x6d, stateLetter);

/** The key of the state shared by all accounts. */
export const accountsKey: Uint8Array = Uint8Array.of(0x6d, accountLetter, accountKinds.accounts);

/** The key of the state that servers share: alarms and planned members. */
export const serverKey: Uint8Array = Uint8Array.of(0x6d, serverLetter);

/** The record of a user: `m`, `a`, `u`, the name. */
export function userKey(name: string): Uint8Array {
  return Buffer.concat([Uint8Array.of(0x6d, accountLetter, accountKinds.user), Buffer.from(name)]);
}

/** The record of a role: `m`, `a`, `r`, the name. */
export function roleKey(name: string): Uint8Array {
  return Buffer.concat([Uint8Array.of(0x6d, accountLetter, accountKinds.role), Buffer.from(name)]);
}

/** A record's place in the history: its revision, and its position within that revision. */
export interface RecordPlace {
  readonly revision: number;
  readonly sub: number;
}

/** The record of one change: `m`, `r`, the revision in 8 bytes, the place in the revision in 4; big-endian. */
export function revisionKey(place: RecordPlace): Uint8Array {
  const key = Buffer.allocUnsafe(14);
  key[0] = 0x6d;
  key[1] = revisionLetter;
  key.writeUInt32BE(Math.floor(place.revision / 2 ** 32), 2);
  key.writeUInt32BE(place.revision % 2 ** 32, 6);
  key.writeUInt32BE(place.sub, 10);
  return key;
}

/** The record of a lease: `m`, `l`, its id in 8 bytes. */
export function leaseKey(id: bigint): Uint8Array {
  const key = Buffer.allocUnsafe(10);
  key[0] = 0x6d;
  key[1] = leaseLetter;
  key.writeBigInt64BE(id, 2);
  return key;
}

/** A key of the machine, taken apart. */
export type ParsedRecordKey =
  | ({ readonly type: 'revision' } & RecordPlace)
  | { readonly type: 'lease'; readonly id: bigint }
  | { readonly type: 'state' | 'server' | 'accounts' | 'user' | 'role' };

/** Parses a record's key; `undefined` for a key that the machine does not write. */
export function parseRecordKey(bytes: Uint8Array): ParsedRecordKey | undefined {
  const key = asBuffer(bytes);
  if (key[0] !== 0x6d) return undefined;
  if (key[1] === revisionLetter && key.length === 14) {
    return {
      type: 'revision',
      revision: key.readUInt32BE(2) * 2 ** 32 + key.readUInt32BE(6),
      sub: key.readUInt32BE(10),
    };
  }
  if (key[1] === leaseLetter && key.length === 10) return { type: 'lease', id: key.readBigInt64BE(2) };
  if (key[1] === accountLetter) {
    const kind = Object.entries(accountKinds).find(([, letter]) => letter === key[2])?.[0];
    return kind === undefined ? undefined : { type: kind as keyof typeof accountKinds };
  }
  if (key.length !== 2) return undefined;
  if (key[1] === serverLetter) return { type: 'server' };
  return key[1] === stateLetter ? { type: 'state' } : undefined;
}
