import { flotillapb } from '@flotilla/protocol';
import { clusterHeaders } from '@flotilla/rpc/server';
import type { Connecting } from '@flotilla/security';
import { openClient } from '@flotilla/security/grpc';
import type { Client, ClientOptions } from '@grpc/grpc-js';
import type { TransportConfig } from '../config.ts';
import type { PeerLink, PeerLinkEvents } from './peer-link.ts';

/** A gRPC client of one store for another. */
export function openPeerClient(address: string, config: TransportConfig, connecting: Connecting): Client {
  const options: ClientOptions = {
    'grpc.keepalive_time_ms': config.keepaliveTimeMs,
    'grpc.keepalive_timeout_ms': config.keepaliveTimeoutMs,
    'grpc.keepalive_permit_without_calls': 1,
    'grpc.max_receive_message_length': 1024 * 1024,
    // The pauses between attempts are ours.
    'grpc.enable_retries': 0,
  };
  return openClient(address, connecting, options);
}

/** The options of a gRPC link to another store. */
interface PeerClientOptions {
  readonly clusterId: number;
  readonly config: TransportConfig;
  readonly runtime: Connecting;
}

/** A gRPC stream of raft messages, for stores that know nothing else. */
export function openGrpcPeerLink(
  address: string,
  { clusterId, config, runtime }: PeerClientOptions,
  { onDrain, onEnd }: PeerLinkEvents,
): PeerLink {
  const { path, requestSerialize, responseDeserialize } = flotillapb.RaftBatches.raftBatch;
  const client = openPeerClient(address, config, runtime);
  let isClosed = false;
  const headers = clusterHeaders(clusterId);
  const call = client.makeClientStreamRequest(path, requestSerialize, responseDeserialize, headers, (error) => {
    if (isClosed) return;
    isClosed = true;
    client.close();
    onEnd(error);
  });
  // The callback tells of every failure; without a listener the event would end the process.
  call.on('error', () => {});
  call.on('drain', () => {
    if (!isClosed) onDrain();
  });
  return {
    write: (messages) => call.write(flotillapb.RaftMessageBatch.create({ messages })),
    close() {
      isClosed = true;
      call.cancel();
      client.close();
    },
  };
}
