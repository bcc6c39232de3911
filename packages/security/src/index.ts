// What needs gRPC, which takes its time to load, is in `@flotilla/security/grpc`.
export { AccessList, isBound, type Logins, type Refusal } from './access-list.ts';
export { Audit, type AuditEvent, hashOfDemand, hashOfKey } from './audit.ts';
export { CertificateError } from './certificate-error.ts';
export { CertificateFiles, withCertificates } from './certificate-files.ts';
export { createClusterAgent } from './cluster-agent.ts';
export { type Connecting, type Dialled, dial, openSocket } from './cluster-socket.ts';
export { explainFailure } from './explain-failure.ts';
export { findUser, usersIn } from './find-user.ts';
export { describeIdentity, type Identity, identityOf, identityUri, userNamePattern } from './identity.ts';
export { issueToken, type Login, readToken, tokenHeader } from './login-token.ts';
export { readCertificates } from './read-certificates.ts';
export { refuseHttp1, refuseHttp2 } from './refuse-connection.ts';
export { relayOpening } from './relay-request.ts';
export { type Demand, type Grant, type KeyArea, type KeySpan, Rights, spanOfKey, spanOfRange } from './rights.ts';
export { type ConnectedPeer, SecureConnections, tlsOpening } from './secure-connections.ts';
export { isOwnHost, siteRefusalOf, type TrustedSites } from './site-guard.ts';
