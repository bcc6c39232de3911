// Loopback keeps other machines out, but not the other users of this one. Without certificates, a listener therefore serves its own user
// and root, who can both read the data directory anyway.
//
// Invariant: a connection gets nothing but probes and `/metrics` before its `UserCheck` has resolved without a refusal.
import type { Socket } from 'node:net';
import type { Runtime } from '@flotilla/runtime';
import { type SocketOwner, SocketOwners } from './socket-owner.ts';
import { readUserNamespace, type UserNamespace } from './user-namespace.ts';

/**
 * Resolves with the reason why a connection without certificates gets no data, or with `undefined` if it gets all. Only the first call looks
 * the user up, which costs time for each socket of the machine. If the client has gone, or its user cannot be looked up at the moment,
 * the connection is also closed; a client then connects again.
 */
export type UserCheck = () => Promise<string | undefined>;

const insecureAdvice = 'let all users in by starting the server with --insecure (insecure: true in open)';
const refusals = {
  otherUser: `without certificates, this server serves only root and the user who runs it: connect as that user, or ${insecureAdvice}`,
  unmapped:
    'without certificates, this server serves only users that it can identify, and its user namespace shows this one as nobody, ' +
    'as it does every user outside it, even root: run the server as a user other than nobody and connect as that user, ' +
    `use certificates, or ${insecureAdvice}`,
  elsewhere:
    'without certificates, this server serves only users that it can identify, and this connection comes from another machine or ' +
    `network namespace: use certificates, or ${insecureAdvice}`,
  closed: 'the connection has closed',
};

const owners = new SocketOwners();
let namespace: UserNamespace | undefined;

/** The check of a connection's user; `undefined` where all users are served, because the server is insecure or the system cannot tell. */
export function userCheckOf(
  socket: Socket,
  { insecure, logger }: Pick<Runtime, 'insecure' | 'logger'>,
): UserCheck | undefined {
  if (insecure === true || process.platform !== 'linux') return undefined;
  const lookUp = async (): Promise<string | undefined> => {
    try {
      namespace ??= await readUserNamespace();
      const owner = await owners.ownerOf(socket);
      if (owner !== 'closed' && !socket.destroyed) return refusalOf(owner, namespace);
    } catch (error) {
      logger.warn('a connection is closed, because its user cannot be looked up', { error });
    }
    socket.destroy();
    return refusals.closed;
  };
  let refusal: Promise<string | undefined> | undefined;
  return () => {
    refusal ??= lookUp();
    return refusal;
  };
}

function refusalOf(
  owner: Exclude<SocketOwner, 'closed'>,
  { outerRootId, overflowId }: UserNamespace,
): string | undefined {
  if (owner === 'untold') return undefined;
  if (owner === 'elsewhere') return refusals.elsewhere;
  if (owner === overflowId) return refusals.unmapped;
  return [0, outerRootId, process.geteuid?.()].includes(owner) ? undefined : refusals.otherUser;
}
