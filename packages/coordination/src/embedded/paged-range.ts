import { coordinationpb } from '@flotilla/protocol';
import { successorOf } from '@flotilla/region';
import { BackendError, isBackendError } from '../backend/backend-error.ts';
import type { CallOptions } from '../backend/coordination-backend.ts';
import type { KeyValue } from '../backend/key-value.ts';
import type { RangeRequest, RangeResult } from '../backend/transaction.ts';
import { fromWireRange, toWireRangeRequest } from '../backend/wire-message.ts';
import type { MachineCaller } from './machine-caller.ts';

/** A page ends with the key that brings it to this size, so it may be larger by one key and value. */
const pageBytes = 4 * 1024 * 1024;
/** How often a read begins anew whose revision was compacted between two pages. */
const mostAttempts = 5;

/**
 * Reads a range whose answer may be large, in as many calls as it takes; all of them see the revision of the first. Rejects with a
 * `BackendError`.
 */
export async function readInPages(
  caller: MachineCaller,
  request: RangeRequest,
  options: () => CallOptions,
): Promise<RangeResult> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await readOnce(caller, request, options);
    } catch (error) {
      const isOvertaken = isBackendError(error, 'compacted') && request.revision === undefined;
      if (!isOvertaken || attempt === mostAttempts) throw error;
    }
  }
}

async function readOnce(
  caller: MachineCaller,
  request: RangeRequest,
  options: () => CallOptions,
): Promise<RangeResult> {
  const first = await readPage(caller, request, options(), false);
  const { limit = 0 } = request;
  const kvs: KeyValue[] = [...first.kvs];
  let { more } = first;
  // Only a page that ends for its size leaves keys that the limit allows.
  while (more && (limit === 0 || kvs.length < limit) && kvs.length > 0) {
    const rest = { ...restOf(request, kvs), revision: request.revision ?? first.revision, serializable: false };
    const page = await readPage(caller, rest, options(), true);
    kvs.push(...page.kvs);
    more = page.more;
  }
  return { ...first, kvs, more };
}

async function readPage(
  caller: MachineCaller,
  request: RangeRequest,
  options: CallOptions,
  withoutCount: boolean,
): Promise<RangeResult> {
  const range = toWireRangeRequest(request);
  // Other orders do not tell where to go on.
  const maxBytes = request.sort === undefined ? pageBytes : 0;
  const query = coordinationpb.Query.create({ range, maxBytes, withoutCount });
  const answer = await caller.ask(query, options, request.serializable === true ? 'anyReplicaRead' : 'read');
  if (answer.range === undefined) throw new BackendError('unavailable', 'the answer belongs to another request');
  return fromWireRange(answer.range);
}

/** The request for the rest of the range, from the successor of the last key that was read. */
function restOf(request: RangeRequest, kvs: readonly KeyValue[]): RangeRequest {
  const key = successorOf((kvs.at(-1) as KeyValue).key);
  return { ...request, key, ...(request.limit === undefined ? {} : { limit: request.limit - kvs.length }) };
}
