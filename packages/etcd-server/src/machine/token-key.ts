// Earlier versions told the key that signs logins to every user of coordination. A key therefore counts as secret only if it was made while
// all stores kept it to themselves. The key's length says so: a further field would make the records of old and new replicas differ.
import { randomFillSync } from 'node:crypto';
import { secretKeyBytes } from '@flotilla/coordination/machine';
import { coordinationpb } from '@flotilla/protocol';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import type { MachineAccess } from './machine-access.ts';
import { decodeAnswer } from './machine-answer.ts';

const { AccountChange, AccountQuery, Command, Query } = coordinationpb;
const lookEveryMs = 5_000;

/** The query for the key, which only a node may ask. */
export const tokenKeyQuery = Query.encode(Query.create({ account: AccountQuery.create({ tokenKey: {} }) }));

/** A new key, which counts as secret. */
export function newTokenKey(): Uint8Array {
  return randomFillSync(new Uint8Array(secretKeyBytes));
}

/** While this store leads the machine, replaces a key that users may know. */
export function renewExposedKey(machine: MachineAccess, { logger, timers }: Runtime): TimerHandle {
  const look = async (): Promise<void> => {
    const bytes = machine.replica.isLeader ? await machine.readHere(tokenKeyQuery) : undefined;
    const account = bytes && decodeAnswer(bytes).account;
    if (account?.isEnabled !== true || account.tokenKey.length === secretKeyBytes) return;
    const renewal = AccountChange.create({ renewTokenKey: { tokenKey: newTokenKey() } });
    decodeAnswer(await machine.write(Command.encode(Command.create({ account: renewal }))));
    logger.warn(
      'the key that signs logins was replaced, because earlier versions told it to users; clients log in again',
    );
  };
  return timers.every(lookEveryMs, () => {
    look().catch((error: unknown) => logger.debug('the key that signs logins cannot be looked at now', { error }));
  });
}
