import type { Call } from '@flotilla/rpc/server';

/** What a connection tells of its client. Without a certificate that is only the address. */
export type ConnectedClient = Pick<Call, 'address' | 'identity' | 'commonName'>;
