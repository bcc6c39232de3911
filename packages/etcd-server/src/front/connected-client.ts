import type { Call } from '@flotilla/rpc/server';

/** What a connection's certificate tells of its client; nothing on a connection without one. */
export type ConnectedClient = Pick<Call, 'identity' | 'commonName'>;
