import { types } from 'node:util';
import type { PulledResponse } from '@flotilla/rpc/server';
import { etcdError } from './etcd-error.ts';

/** Gives each piece to `take`, and closes the response. Resolves with whether all pieces have come. */
export async function pullPieces(response: PulledResponse, take: (piece: Uint8Array) => unknown): Promise<boolean> {
  try {
    for (let left = response.length; left > 0;) {
      const piece = await response.next();
      if (piece === undefined) return false;
      left -= piece.length;
      await take(piece);
    }
    return true;
  } finally {
    response.close();
  }
}

/** The whole of a response of any form. @throws {EtcdError} when it breaks off. */
export async function allPieces(
  response: Uint8Array | readonly Uint8Array[] | PulledResponse,
): Promise<readonly Uint8Array[]> {
  if (!('next' in response)) return types.isUint8Array(response) ? [response] : response;
  const pieces: Uint8Array[] = [];
  if (await pullPieces(response, (piece) => pieces.push(piece))) return pieces;
  throw etcdError('noLeader');
}
