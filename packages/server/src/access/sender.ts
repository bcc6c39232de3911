import type { Demand } from '@flotilla/security';
import type { KeyRights } from '@flotilla/transaction/store';

/** The user behind a request, as a handler needs to know them. */
export interface Sender extends KeyRights {
  readonly boundUser: string | undefined;
  /** As the methods of `Caller`. */
  whileAdmitted(path: string, request: unknown, end: (refusal: unknown) => void): () => void;
  checkLogin(): void;
  allows(demand: Demand): boolean;
  mayWriteRange(start: Uint8Array, end: Uint8Array): boolean;
}

/** A property of the request itself, because a `WeakMap` entry for each request would burden the garbage collector. */
const sender = Symbol('sender');

interface Sent {
  [sender]?: Sender;
}

/** Records which user has sent a request, for the handlers whose answer depends on it. */
export function noteSender(request: object, user: Sender): void {
  (request as Sent)[sender] = user;
}

/** The user whose request was admitted; `undefined` for nodes, for root, and where permissions are not enforced. */
export function senderOf(request: object): Sender | undefined {
  return (request as Sent)[sender];
}
