import { encodeFrame, flotillapb } from '@flotilla/protocol';
import { openFramedConnection, parseListenAddress } from '@flotilla/rpc';
import type { Runtime } from '@flotilla/runtime';
import type { TransportConfig } from '../config.ts';
import type { PeerLink, PeerLinkEvents } from './peer-link.ts';
import { raftOpening } from './raft-protocol.ts';

/** The options of `openRaftPeerLink`. */
export interface RaftPeerLinkOptions {
  readonly clusterId: number;
  readonly config: TransportConfig;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

/** Small, because the receiving store sends one message back at most: that it retires the connection. */
const maxFrameBytes = 4_096;

/**
 * Connects to another store and waits until that accepts. Resolves with `undefined` when something answers there that speaks another
 * protocol, as stores of earlier versions do.
 *
 * @throws when the store cannot be reached, refuses, or the signal aborts.
 */
export async function openRaftPeerLink(
  address: string,
  { clusterId, config, runtime, signal }: RaftPeerLinkOptions,
  events: PeerLinkEvents,
): Promise<PeerLink | undefined> {
  const { keepaliveTimeMs, keepaliveTimeoutMs } = config;
  const patience = { isPatient: true, keepaliveTimeMs, keepaliveTimeoutMs };
  const connection = await openFramedConnection(
    { ...parseListenAddress(address), opening: raftOpening, clusterId, maxFrameBytes, ...patience, runtime, signal },
    {
      onFrame: () => events.onRetired?.(),
      onRetired: () => events.onRetired?.(),
      onDrain: events.onDrain,
      onEnd: (cause) => events.onEnd(cause ?? new Error('the store ended the connection')),
    },
  );
  if (connection === undefined) return undefined;
  return {
    write: (messages) => connection.write(encodeFrame(flotillapb.RaftMessageBatch, { messages })),
    close: () => connection.close(),
  };
}
