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

/** The most that one side says before it is answered. */
const maxLinesBytes = 1_024;

/**
 * Asks the node at the other end of `socket` to relay to `address`, and resolves when the socket leads there. Without a time limit: destroying
 * the socket ends the wait.
 *
 * @throws when the relay refuses, knows nothing of relaying, or the connection ends. The socket is destroyed then.
 */
export async function askToRelay(socket: Socket, address: string): Promise<void> {
  socket.on('error', () => {}).write(`${Buffer.from(relayOpening)}${address}\n`);
  try {
    const [reason] = await readOpening(socket, relayOpening, 1);
    if (reason !== '') throw new Error(reason);
  } catch (cause) {
    socket.destroy();
    throw new Error(`the connection to ${address} was not relayed: ${(cause as Error).message}`, { cause });
  }
}

/**
 * Reads the opening of a connection and the `count` lines after it, and resolves with those. The other side must send nothing more until it is answered.
 *
 * @throws as soon as other bytes come than the opening's, and when the connection ends.
 */
export function readOpening(socket: Socket, opening: Uint8Array, count: number): Promise<string[]> {
  return new Promise((resolve, reject) => {
    let bytes = Buffer.alloc(0);
    const end = (outcome: Error | string[]): void => {
      socket.off('readable', read).off('error', end).off('close', onClose).off('end', onClose);
      if (Error.isError(outcome)) reject(outcome);
      else resolve(outcome);
    };
    const onClose = (): void => end(new Error('the connection was ended'));
    const read = (): void => {
      // Without a size, `read` gives only the first of the buffered chunks, and no event tells of the others.
      bytes = Buffer.concat([bytes, (socket.read(socket.readableLength) as Buffer | null) ?? Buffer.alloc(0)]);
      const head = bytes.subarray(0, opening.length);
      const lines = bytes.subarray(opening.length).toString().split('\n');
      if (!head.equals(opening.subarray(0, head.length))) end(new Error('a server on the way knows no relaying'));
      else if (bytes.length > maxLinesBytes) end(new Error('what was sent is too long'));
      else if (head.length === opening.length && lines.length > count) end(lines.slice(0, count));
    };
    socket.on('readable', read).on('error', end).on('close', onClose).on('end', onClose);
    read();
  });
}
