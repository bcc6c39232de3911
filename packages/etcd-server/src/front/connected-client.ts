import { type Call, otherUserRefusal } from '@flotilla/rpc/server';
import type { Logger } from '@flotilla/runtime';
import { Audit } from '@flotilla/security';

/** What a connection tells of its client. Without a certificate that is only the address. */
export type ConnectedClient = Pick<Call, 'address' | 'identity' | 'commonName'> & {
  /** Whether the client has no certificate and is another user of the machine, who gets only probes and `/metrics`. */
  readonly isOtherUser?: boolean;
};

/** Notes in the audit log that another user has asked for `path`, and returns what that user is told. */
export function refuseOtherUser(logger: Logger, path: string): string {
  new Audit(logger).note('refusal', 'nobody', { call: path.slice(0, 100), reason: otherUserRefusal });
  return otherUserRefusal;
}
