// How a node is asked to relay a connection:
//
//   caller    opening, the target's address, a line feed
//   relay     opening, at once
//   relay     a line feed when the target has accepted; else the reason and a line feed, and the connection ends
//
// From then on the relay passes bytes on unread. With certificates this exchange runs inside TLS with the relay, and the caller then begins a
// second TLS session with the target, which so sees the caller's own certificate.
import type { Socket } from 'node:net';

/** The first bytes of a connection that asks to be relayed. */
export const relayOpening: Uint8Array = Buffer.from('FLOTILLA-RELAY/1\n');

/** The longest answer of a relay. */
const maxAnswerBytes = 1_024;

/**
 * Asks the node at the other end of `socket` to relay to `address`, and resolves when the socket leads there. Without a time limit: destroying
 * the socket ends the wait.
 *
 * @throws when the relay refuses, knows nothing of relaying, or the connection ends. The socket is destroyed then.
 */
export function askToRelay(socket: Socket, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const opening = Buffer.from(relayOpening).toString();
    let answer = '';
    const end = (error?: Error): void => {
      socket.off('readable', read).off('error', end).off('close', onClose).off('end', onClose);
      socket.on('error', () => {});
      if (error === undefined) resolve();
      else {
        socket.destroy();
        reject(error);
      }
    };
    const refuse = (reason: string): void => end(new Error(`the connection to ${address} was not relayed: ${reason}`));
    const onClose = (): void => refuse('the connection to the relay ended');
    const read = (): void => {
      answer += (socket.read() as Buffer | null)?.toString() ?? '';
      const isRelay = opening.startsWith(answer.slice(0, opening.length)) && answer.length <= maxAnswerBytes;
      if (!isRelay) refuse('that node is of an earlier version');
      else if (answer === `${opening}\n`) end();
      else if (answer.includes('\n', opening.length)) refuse(answer.slice(opening.length).trim());
    };
    socket.on('readable', read).on('error', end).on('close', onClose).on('end', onClose);
    socket.write(`${opening}${address}\n`);
  });
}
