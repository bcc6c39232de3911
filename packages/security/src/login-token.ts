import { createHmac, timingSafeEqual } from 'node:crypto';

/** The header of a call in which a token comes. */
export const tokenHeader = 'token';

/** The claims of a login token. */
export interface Login {
  readonly user: string;
  /** The revision of the accounts at which the user logged in. */
  readonly revision: number;
  /** Unix time in milliseconds. */
  readonly expiryMs: number;
}

/** Issues a token with a user and an expiry. All nodes share the signing key, so each accepts the tokens of the others. */
export function issueToken({ expiryMs, revision, user }: Login, key: Uint8Array): string {
  const text = `${Buffer.from(user).toString('base64url')}.${revision}.${expiryMs}`;
  return `${text}.${signatureOf(text, key)}`;
}

/** Verifies a token and returns its claims, or `undefined` if it is forged or has expired. */
export function readToken(token: string, key: Uint8Array, nowMs: number): Login | undefined {
  const [name = '', revision = '', expiry = '', signature = ''] = token.split('.');
  const expiryMs = Number(expiry);
  if (!(expiryMs > nowMs) || key.length === 0) return undefined;
  const expected = Buffer.from(signatureOf(`${name}.${revision}.${expiry}`, key));
  const given = Buffer.from(signature);
  if (expected.length !== given.length || !timingSafeEqual(expected, given)) return undefined;
  return { user: Buffer.from(name, 'base64url').toString(), revision: Number(revision), expiryMs };
}

function signatureOf(text: string, key: Uint8Array): string {
  return createHmac('sha256', key).update(text).digest('base64url');
}
