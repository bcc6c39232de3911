import type { Call } from '@flotilla/rpc/server';

/** Codes of gRPC that etcd's errors have. */
export const grpcCode = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
/** A code of gRPC. */
export type GrpcCode = (typeof grpcCode)[keyof typeof grpcCode];

const { invalidArgument, notFound, failedPrecondition, outOfRange, resourceExhausted, unavailable } = grpcCode;

/**
 * Errors as etcd's clients know them: Go's client finds its error values by the exact text, and retries by the code. Each text
 * stands after `etcdserver: `. Source: etcd.
 */
const errors = {
  emptyKey: [invalidArgument, 'key is not provided'],
  /** Not one of etcd's. */
  restoring: [unavailable, 'a backup is being restored'],
  keyNotFound: [invalidArgument, 'key not found'],
  valueProvided: [invalidArgument, 'value is provided'],
  leaseProvided: [invalidArgument, 'lease is provided'],
  tooManyOperations: [invalidArgument, 'too many operations in txn request'],
  duplicateKey: [invalidArgument, 'duplicate key given in txn request'],
  compacted: [outOfRange, 'mvcc: required revision has been compacted'],
  futureRevision: [outOfRange, 'mvcc: required revision is a future revision'],
  noSpace: [resourceExhausted, 'mvcc: database space exceeded'],
  leaseNotFound: [notFound, 'requested lease not found'],
  leaseExists: [failedPrecondition, 'lease already exists'],
  leaseTtlTooLarge: [outOfRange, 'too large lease TTL'],
  peerUrlExists: [failedPrecondition, 'Peer URLs already exists'],
  memberUrlsInvalid: [invalidArgument, 'given member URLs are invalid'],
  memberNotFound: [notFound, 'member not found'],
  tooFewStarted: [failedPrecondition, 're-configuration failed due to not enough started members'],
  memberNotLearner: [failedPrecondition, 'can only promote a learner member'],
  learnerNotReady: [failedPrecondition, 'can only promote a learner member which is in sync with leader'],
  tooManyLearners: [failedPrecondition, 'too many learner members in cluster'],
  unhealthy: [unavailable, 'unhealthy cluster'],
  requestTooLarge: [invalidArgument, 'request is too large'],
  rootUserMissing: [failedPrecondition, 'root user does not exist'],
  rootRoleMissing: [failedPrecondition, 'root user does not have root role'],
  userExists: [failedPrecondition, 'user name already exists'],
  userEmpty: [invalidArgument, 'user name is empty'],
  userNotFound: [failedPrecondition, 'user name not found'],
  roleExists: [failedPrecondition, 'role name already exists'],
  roleNotFound: [failedPrecondition, 'role name not found'],
  roleEmpty: [invalidArgument, 'role name is empty'],
  loginFailed: [invalidArgument, 'authentication failed, invalid user ID or password'],
  permissionDenied: [grpcCode.permissionDenied, 'permission denied'],
  roleNotGranted: [failedPrecondition, 'role is not granted to the user'],
  permissionNotGranted: [failedPrecondition, 'permission is not granted to the role'],
  accountsDisabled: [failedPrecondition, 'authentication is not enabled'],
  invalidToken: [grpcCode.unauthenticated, 'invalid auth token'],
  invalidAccountChange: [invalidArgument, 'invalid auth management'],
  noLeader: [unavailable, 'no leader'],
  notLeader: [failedPrecondition, 'not leader'],
  badLeaderTransferee: [failedPrecondition, 'bad leader transferee'],
  downgradeVersionMalformed: [invalidArgument, 'wrong downgrade target version format'],
  downgradeVersionInvalid: [invalidArgument, 'invalid downgrade target version'],
  noDowngrade: [failedPrecondition, 'no inflight downgrade job'],
  notCapable: [unavailable, 'not capable'],
  stopped: [unavailable, 'server stopped'],
  timeout: [unavailable, 'request timed out'],
  tooManyRequests: [resourceExhausted, 'too many requests'],
  corrupt: [grpcCode.dataLoss, 'corrupt cluster'],
} as const satisfies Record<string, readonly [GrpcCode, string]>;

/** Which of etcd's errors. */
export type EtcdErrorName = keyof typeof errors;

/** The error with which a call fails. */
export class EtcdError extends Error {
  readonly code: GrpcCode;

  constructor(code: GrpcCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'EtcdError';
    this.code = code;
  }
}

/** One of etcd's own errors, by name. */
export function etcdError(name: EtcdErrorName, options?: ErrorOptions): EtcdError {
  const [code, text] = errors[name];
  return new EtcdError(code, `etcdserver: ${text}`, options);
}

/** The error as its caller is told it. To the machine a common name without a user looks like an old token, which a client would renew for ever. */
export function errorToldTo({ commonName, token }: Pick<Call, 'commonName' | 'token'>, error: unknown): unknown {
  const isUnknownUser =
    commonName !== undefined &&
    token === undefined &&
    error instanceof EtcdError &&
    error.code === grpcCode.unauthenticated;
  return isUnknownUser ? etcdError('permissionDenied') : error;
}
