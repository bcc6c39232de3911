import { flotillapb, raft_serverpb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import { emptyFrame, textFrame } from '@flotilla/rpc';
import { createFramedProtocol, decodeRequest, type FramedProtocol } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { onRetired } from '@flotilla/security';
import type { ServerConfig } from '../config.ts';
import { isForAnother } from './snapshot-service.ts';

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

/** Whether a message only says that its store is alive, as stores with hibernating regions do at each heartbeat interval. */
export function isSignOfLife({ extra }: raft_serverpb.RaftMessage): boolean {
  return extra?.type === raft_serverpb.ExtraMessageType.StoreAlive;
}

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
    accept: (socket) => {
      onRetired(socket, () => socket.write(textFrame('retired')));
      return (payload) => {
        const { messages } = decodeRequest(flotillapb.RaftMessageBatch.decode, payload);
        for (const message of messages) {
          // Whoever expects another store here has to look up where that one is now.
          if (isForAnother(store.storeId, message) || store.deliver(message) === 'closed') {
            socket.destroy();
            return;
          }
        }
        // Between stores that exchange nothing else, each sign without a reply would make the sender's link ping: two writes instead of this one.
        if (messages.every(isSignOfLife) && !socket.writableNeedDrain) socket.write(emptyFrame);
      };
    },
  });
}
