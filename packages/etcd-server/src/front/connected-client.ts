import type { Call, UserCheck } from '@flotilla/rpc/server';
import type { Logger } from '@flotilla/runtime';
import { Audit } from '@flotilla/security';

/** What a connection tells of its client. Without a certificate that is only the address. */
export type ConnectedClient = Pick<Call, 'address' | 'identity' | 'commonName'> & {
  /** Set if the client has no certificate and is another user of the machine, who gets only probes and `/metrics`. */
  readonly userRefusal?: string;
  /** Takes the place of `userRefusal` on a connection of HTTP/1 whose user the port has not checked. */
  readonly checkUser?: UserCheck;
};

/** Notes in the audit log that another user has asked for `path`, and returns the refusal. */
export function refuseOtherUser(logger: Logger, path: string, refusal: string): string {
  new Audit(logger).note('refusal', 'nobody', { call: path.slice(0, 100), reason: refusal });
  return refusal;
}
