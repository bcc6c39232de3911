// Loopback keeps other machines out, but not the other users of this one. Without certificates, a listener therefore serves its own user
// and root, who can both read the data directory anyway. Every listener asks here before it reads a byte of a connection.
import type { Socket } from 'node:net';
import type { Runtime } from '@flotilla/runtime';
import { SocketOwners } from './socket-owner.ts';

/** What another user is told for anything but a probe or `/metrics`. */
export const otherUserRefusal =
  'without certificates, this server serves only root and the user who runs it: ' +
  'connect as that user, or let all users in by starting the server with --insecure (insecure: true in open)';

const owners = new SocketOwners();

/**
 * Tells `serve` whether a connection without certificates is another user's, who gets no data. Where the system cannot tell, nobody is.
 * A connection is closed instead if its client has gone, or if its user cannot be looked up at the moment; a client then connects again.
 */
export function screenUser(
  socket: Socket,
  { insecure, logger }: Pick<Runtime, 'insecure' | 'logger'>,
  serve: (isOtherUser: boolean) => void,
): void {
  if (insecure === true || process.platform !== 'linux') {
    serve(false);
    return;
  }
  socket.on('error', ignore);
  void owners.ownerOf(socket).then(
    (owner) => {
      if (owner === 'closed' || socket.destroyed) {
        socket.destroy();
        return;
      }
      socket.off('error', ignore);
      serve(owner !== 'untold' && owner !== 0 && owner !== process.geteuid?.());
    },
    (error: unknown) => {
      logger.warn('a connection is closed, because its user cannot be looked up', { error });
      socket.destroy();
    },
  );
}

/** An error of a connection is followed by its close. */
function ignore(): void {}
