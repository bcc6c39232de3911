import type { errorpb, raft_cmdpb } from '@flotilla/protocol';
import { type Operation, operationOf, type ReadOperation } from '../apply/command.ts';
import type { RaftStoreConfig } from '../config.ts';
import { invalidRequest } from '../region-error.ts';

/** A command as its sender wrote it, with its operations read once for all who check and run them. */
export type Command =
  | { readonly type: 'read'; readonly operations: readonly ReadOperation[] }
  | { readonly type: 'write'; readonly operations: readonly Operation[] }
  | { readonly type: 'admin'; readonly admin: raft_cmdpb.AdminRequest }
  /** No peer can ever run the command. */
  | { readonly type: 'malformed'; readonly error: errorpb.Error };

/**
 * A step of a transaction has up to four times `maxBatchOperations` keys. It changes fewer than eight records for each key: the lock, the
 * head, two versions, a long value and a mark.
 */
const recordsPerOperation = 4 * 8;

/** Reads the operations of a request, or tells what is wrong with it. */
export function parseCommand(request: raft_cmdpb.RaftCmdRequest, config: RaftStoreConfig): Command {
  const { adminRequest: admin, requests } = request;
  const { length } = requests;
  if (admin !== undefined) {
    return length === 0 ? { type: 'admin', admin } : malformed('requests', 'an admin command has no other operations');
  }
  if (length === 0) return malformed('requests', 'a command has at least one operation');
  const limit = config.maxBatchOperations * (request.header?.hasRecords === true ? recordsPerOperation : 1);
  if (length > limit) return malformed('requests', `${length} operations, the limit is ${limit}`);
  const operations = new Array<Operation>(length);
  let reads = 0;
  for (let position = 0; position < length; position += 1) {
    const operation = operationOf(requests[position] as raft_cmdpb.Request);
    if (operation === undefined) return malformed(`requests[${position}]`, 'not an operation on a known column family');
    if (operation.type === 'call' && length > 1)
      return malformed('requests', 'a call of a state machine cannot share a command with other operations');
    operations[position] = operation;
    if (isRead(operation)) reads += 1;
    if (reads > 0 && reads <= position) return malformed(`requests[${position}]`, 'a command either reads or writes');
    if (operation.type === 'snap') continue;
    if (operation.key.length > config.maxKeyBytes) {
      return malformed(
        `requests[${position}].key`,
        `${operation.key.length} bytes, the limit is ${config.maxKeyBytes}`,
      );
    }
    if (operation.type === 'put' && operation.value.length > config.maxValueBytes) {
      return malformed(
        `requests[${position}].value`,
        `${operation.value.length} bytes, the limit is ${config.maxValueBytes}`,
      );
    }
  }
  return reads === 0 ? { type: 'write', operations } : { type: 'read', operations: operations as ReadOperation[] };
}

function isRead(operation: Operation): operation is ReadOperation {
  return operation.type === 'call' ? operation.isRead : operation.type === 'get' || operation.type === 'snap';
}

function malformed(field: string, problem: string): Command {
  return { type: 'malformed', error: invalidRequest(field, problem) };
}
