import { Connection } from '@flotilla/rpc';
import type { Runtime } from '@flotilla/runtime';
import type { TransportConfig } from '../config.ts';

/** What a store needs to connect to another. */
export interface PeerConnectionOptions {
  readonly clusterId: number;
  readonly config: TransportConfig;
  readonly runtime: Runtime;
}

/** A connection of one store to another. The caller closes it. */
export function connectToPeer(address: string, { clusterId, config, runtime }: PeerConnectionOptions): Connection {
  const { keepaliveTimeMs, keepaliveTimeoutMs } = config;
  const patience = { isPatient: true, connectTimeoutMs: keepaliveTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs };
  return new Connection({ address, clusterId, ...patience, runtime });
}
