import type { Socket } from 'node:net';
import type { Identity } from '@flotilla/security';

/** A protocol that a port serves beside others. Connections are told apart by their first bytes. */
export interface PortProtocol {
  /** In logs. */
  readonly name: string;
  /** The first bytes of every connection of the protocol. On one port, no opening may be a prefix of another. */
  readonly opening: Uint8Array;
  /** Whether only nodes of the cluster may use the protocol, on a port that identifies its clients. */
  readonly isForNodes?: boolean;
  /** Whether the protocol carries clients' data alone, and so is not served on a spare place (`descriptor-budget.ts`). */
  readonly isForClients?: boolean;
  /** Whether the protocol is refused on a connection that another node has relayed. */
  readonly isForFirstHop?: boolean;
  /** Takes over a connection, from its first byte on; `identity` is the client's, on a port with certificates. */
  serve(socket: Socket, identity?: Identity): void;
  /**
   * Waits for calls under way until `timeoutMs` is over or `signal` aborts, then ends every connection. Resolves with whether all calls had ended
   * by themselves.
   */
  shutDown?(timeoutMs: number, signal?: AbortSignal): Promise<'ended' | 'cutOff'>;
}

/** The protocol that a connection's first bytes belong to; `undefined` while they fit several. */
export function recognise(header: Uint8Array, protocols: readonly PortProtocol[]): PortProtocol | 'none' | undefined {
  const possible = protocols.filter(({ opening }) => {
    const length = Math.min(header.length, opening.length);
    return Buffer.compare(header.subarray(0, length), opening.subarray(0, length)) === 0;
  });
  if (possible.length === 0) return 'none';
  return possible.find(({ opening }) => header.length >= opening.length);
}
