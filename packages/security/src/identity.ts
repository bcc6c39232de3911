import type { X509Certificate } from 'node:crypto';

/** The identity of a connection's peer. */
export type Identity =
  /** A storage node, a scheduler or a registry of the cluster. */
  { readonly type: 'node' } | { readonly type: 'user'; readonly name: string };

/** Valid user names. They are restricted because they appear in file names and URIs. */
export const userNamePattern = /^[A-Za-z0-9](?:[A-Za-z0-9._@-]{0,62}[A-Za-z0-9])?$/;

/** The address by which a certificate tells an identity, among its alternative names. */
export function identityUri(identity: Identity): string {
  return identity.type === 'node' ? 'flotilla:node' : `flotilla:user/${identity.name}`;
}

/** Whose certificate it is; `undefined` for one that tells no identity, or several. The common name tells nothing. */
export function identityOf({ subjectAltName = '' }: Pick<X509Certificate, 'subjectAltName'>): Identity | undefined {
  // Names that hold a comma stand between quotes, and are none of ours.
  const names = subjectAltName.replace(/"(?:[^"\\]|\\.)*"/g, '"').split(', ');
  const paths = names.filter((name) => name.startsWith('URI:flotilla:')).map((name) => name.slice(13));
  const [path] = paths;
  if (path === undefined || paths.length > 1) return undefined;
  if (path === 'node') return { type: 'node' };
  const name = path.startsWith('user/') ? path.slice(5) : '';
  return userNamePattern.test(name) ? { type: 'user', name } : undefined;
}

/** For logs and refusals. */
export function describeIdentity(identity: Identity | undefined): string {
  if (identity === undefined) return 'nobody';
  return identity.type === 'node' ? 'a node' : `user ${identity.name}`;
}
