import { flotillapb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import { createFramedProtocol, decodeRequest, type FramedProtocol } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import type { ServerConfig } from '../config.ts';
import { isForAnother } from './peer-service.ts';

/** The options of `createRaftProtocol`. */
export interface RaftProtocolOptions {
  readonly store: RaftStoreHandle;
  readonly config: Pick<ServerConfig, 'maxMessageBytes'>;
  readonly runtime: Runtime;
}

/**
 * The first bytes of a connection between stores. Each direction has its own connection, which carries
 * `flotillapb.RaftMessageBatch`.
 */
export const raftOpening: Uint8Array = Buffer.from('FLOTILLA-RAFT/1\n');

/**
 * Receives raft messages of other stores of the same cluster. A message that finds its mailbox full is dropped: raft
 * sends again.
 */
export function createRaftProtocol({ config, runtime, store }: RaftProtocolOptions): FramedProtocol {
  return createFramedProtocol({
    name: 'raft',
    opening: raftOpening,
    isForNodes: true,
    clusterId: store.clusterId,
    maxMessageBytes: config.maxMessageBytes,
    runtime,
    accept: (socket) => (payload) => {
      for (const message of decodeRequest(flotillapb.RaftMessageBatch.decode, payload).messages) {
        // Whoever expects another store here has to look up where that one is now.
        if (isForAnother(store.storeId, message) || store.deliver(message) === 'closed') {
          socket.destroy();
          return;
        }
      }
    },
  });
}
