import type { MachineClient } from '@flotilla/client';
import { authpb, coordinationpb } from '@flotilla/protocol';
import { type Runtime, repeat, retryPolicies } from '@flotilla/runtime';
import { type AccessList, type Grant, type KeyArea, type KeySpan, type Logins, spanOfKey } from '@flotilla/security';
import { textOfName } from './accounts.ts';

const { GrantArea, PermissionType } = authpb;

/**
 * Keeps a process's copy of the permissions in step with the coordination machine, until the returned function is
 * called. While the machine cannot be reached, the last known permissions apply.
 */
export function followAccess(
  access: AccessList,
  client: MachineClient,
  { logger, timers }: Pick<Runtime, 'logger' | 'timers'>,
): () => void {
  const closing = new AbortController();
  const { signal } = closing;
  const payload = coordinationpb.Subscription.encode(coordinationpb.Subscription.create({ accounts: {} }));
  const follow = async (): Promise<void> => {
    const stream = client.subscribe(payload, { signal, readPreference: 'any' });
    try {
      for (let piece = await stream.next(); piece !== undefined; piece = await stream.next()) {
        const accounts = coordinationpb.AccountsPiece.decode(piece);
        access.replace(grantsOf(accounts), loginsOf(accounts));
      }
    } finally {
      stream.close();
    }
  };
  void repeat({ timers }, { pauseMs: retryPolicies.outage.backoffMaxMs, signal }, () =>
    follow().catch((error: unknown) => {
      if (!signal.aborted) logger.debug('what users may do cannot be followed at the moment', { error });
    }),
  );
  return () => closing.abort();
}

/** The permissions of each user, over all roles. */
function grantsOf({ roles, users }: coordinationpb.AccountsPiece): ReadonlyMap<string, readonly Grant[]> {
  const byRole = new Map(roles.map((role) => [textOfName(role.name), grantsOfRole(role)]));
  return new Map(
    users
      .flatMap(({ user }) => user ?? [])
      .map((user) => [
        textOfName(user.name),
        user.roles.flatMap((role): readonly Grant[] =>
          role === 'root' ? [{ type: 'admin' }] : (byRole.get(role) ?? []),
        ),
      ]),
  );
}

/** The data needed to verify login tokens. */
function loginsOf({ tokenKey, users }: coordinationpb.AccountsPiece): Logins {
  const since = users.map(({ loginRevision, user }) => [textOfName(user?.name ?? noBytes), loginRevision] as const);
  // What was received is a view into a larger message.
  return { key: Uint8Array.from(tokenKey), since: new Map(since) };
}

const noBytes = new Uint8Array(0);

function grantsOfRole({ grants, keyPermission }: authpb.Role): readonly Grant[] {
  const own = grants.flatMap(({ area, permission }): readonly Grant[] => {
    if (area === GrantArea.ADMIN) return [{ type: 'admin' }];
    if (area === GrantArea.MONITOR) return [{ type: 'monitor' }];
    if (permission === undefined) return [];
    if (area === GrantArea.RAW) return usesOf('raw', permission);
    if (area === GrantArea.COLLECTIONS) return usesOf('collections', permission);
    return area === GrantArea.TRANSACTIONS ? usesOf('transactions', permission) : [];
  });
  return [...keyPermission.flatMap((permission) => usesOf('coordination', permission)), ...own];
}

function usesOf(area: KeyArea, { permType, key, rangeEnd }: authpb.Permission): readonly Grant[] {
  const span = spanOf(key, rangeEnd);
  const accesses = (['read', 'write'] as const).filter((access) => {
    return permType !== (access === 'read' ? PermissionType.WRITE : PermissionType.READ);
  });
  return accesses.map((access) => ({ type: 'keys', area, access, ...span }));
}

/** A range as etcd's messages have it. */
function spanOf(key: Uint8Array, rangeEnd: Uint8Array): KeySpan {
  if (rangeEnd.length === 0) return spanOfKey(key);
  // A zero byte stands for the first key, and a scan without a start begins at the empty one.
  return {
    start: key.length === 1 && key[0] === 0 ? noBytes : key,
    end: rangeEnd.length === 1 && rangeEnd[0] === 0 ? undefined : rangeEnd,
  };
}
