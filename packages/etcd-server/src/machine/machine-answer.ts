import { coordinationpb, Reader } from '@flotilla/protocol';
import { EtcdError, type EtcdErrorName, etcdError, grpcCode } from '../etcd-error.ts';

const { ErrorCode } = coordinationpb;

const errorNames: ReadonlyMap<coordinationpb.ErrorCode, EtcdErrorName> = new Map([
  [ErrorCode.RequestTooLarge, 'requestTooLarge'],
  [ErrorCode.EmptyKey, 'emptyKey'],
  [ErrorCode.KeyNotFound, 'keyNotFound'],
  [ErrorCode.ValueProvided, 'valueProvided'],
  [ErrorCode.LeaseProvided, 'leaseProvided'],
  [ErrorCode.TooManyOperations, 'tooManyOperations'],
  [ErrorCode.DuplicateKey, 'duplicateKey'],
  [ErrorCode.LeaseNotFound, 'leaseNotFound'],
  [ErrorCode.LeaseExists, 'leaseExists'],
  [ErrorCode.LeaseTtlTooLarge, 'leaseTtlTooLarge'],
  [ErrorCode.Compacted, 'compacted'],
  [ErrorCode.FutureRevision, 'futureRevision'],
  [ErrorCode.NotLeader, 'noLeader'],
  [ErrorCode.LeaseExpiring, 'timeout'],
  [ErrorCode.NoSpace, 'noSpace'],
  [ErrorCode.Corrupt, 'corrupt'],
  [ErrorCode.AccountsDisabled, 'accountsDisabled'],
  [ErrorCode.RootUserMissing, 'rootUserMissing'],
  [ErrorCode.RootRoleMissing, 'rootRoleMissing'],
  [ErrorCode.UserEmpty, 'userEmpty'],
  [ErrorCode.UserExists, 'userExists'],
  [ErrorCode.UserNotFound, 'userNotFound'],
  [ErrorCode.RoleEmpty, 'roleEmpty'],
  [ErrorCode.RoleExists, 'roleExists'],
  [ErrorCode.RoleNotFound, 'roleNotFound'],
  [ErrorCode.RoleNotGranted, 'roleNotGranted'],
  [ErrorCode.PermissionNotGranted, 'permissionNotGranted'],
  [ErrorCode.PermissionDenied, 'permissionDenied'],
  [ErrorCode.InvalidAccountChange, 'invalidAccountChange'],
  [ErrorCode.InvalidToken, 'invalidToken'],
  [ErrorCode.LoginFailed, 'loginFailed'],
  [ErrorCode.Restoring, 'restoring'],
]);

/** A refusal by the machine, as an etcd error. */
export class MachineRefusal extends EtcdError {
  readonly reason: coordinationpb.ErrorCode;
  /** With `Compacted`: the oldest revision that is left. */
  readonly revision: bigint;

  constructor({ code, message, revision }: coordinationpb.Error) {
    const name = errorNames.get(code);
    const known =
      name === undefined ? new EtcdError(grpcCode.invalidArgument, `etcdserver: ${message}`) : etcdError(name);
    super(known.code, known.message);
    this.reason = code;
    this.revision = revision;
  }
}

/** The first byte of an answer that is a refusal. */
const errorTag = 0x0a;

/** The error that an encoded answer holds, if any. */
export function refusalIn(answer: Uint8Array): coordinationpb.Error | undefined {
  return answer[0] === errorTag ? coordinationpb.Answer.decode(answer).error : undefined;
}

/** The encoded message within an answer of the machine. @throws {MachineRefusal} when the answer is a refusal. */
export function answerBody(answer: Uint8Array): Uint8Array {
  const reader = Reader.create(answer);
  const field = reader.uint32() >>> 3;
  const body = reader.bytes();
  if (field === 1) throw new MachineRefusal(coordinationpb.Error.decode(body));
  return body;
}

/** The answer of the machine. @throws {MachineRefusal} when the answer is a refusal. */
export function decodeAnswer(bytes: Uint8Array): coordinationpb.Answer {
  const answer = coordinationpb.Answer.decode(bytes);
  if (answer.error !== undefined) throw new MachineRefusal(answer.error);
  return answer;
}
