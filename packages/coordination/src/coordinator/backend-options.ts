import { optionChecksWith } from '@flotilla/runtime';
import { BackendError } from '../backend/backend-error.ts';
import type { CallOptions, CoordinationBackend, LeaseRequest } from '../backend/coordination-backend.ts';
import type { DeleteRequest, PutRequest, RangeRequest, TransactionRequest } from '../backend/transaction.ts';
import type { WatchRequest } from '../backend/watch.ts';

type OptionsOf<Name extends 'leaseStatus' | 'watch'> = NonNullable<Parameters<CoordinationBackend[Name]>[1]>;

const optionCheck = optionChecksWith((message) => new BackendError('invalidArgument', message));
const call = { signal: true, timeoutMs: true } as const;
const keys = { key: true, end: true } as const;

/** The checks of the options of a backend's calls. */
export const checkOptionsOf = {
  range: optionCheck<CallOptions>('backend.range', call),
  put: optionCheck<CallOptions>('backend.put', call),
  delete: optionCheck<CallOptions>('backend.delete', call),
  transact: optionCheck<CallOptions>('backend.transact', call),
  compact: optionCheck<CallOptions>('backend.compact', call),
  grantLease: optionCheck<CallOptions>('backend.grantLease', call),
  keepLeaseAlive: optionCheck<CallOptions>('backend.keepLeaseAlive', call),
  revokeLease: optionCheck<CallOptions>('backend.revokeLease', call),
  leases: optionCheck<CallOptions>('backend.leases', call),
  ping: optionCheck<CallOptions>('ping', call),
  leaseStatus: optionCheck<OptionsOf<'leaseStatus'>>('backend.leaseStatus', { ...call, keys: true }),
  watch: optionCheck<OptionsOf<'watch'>>('backend.watch', { signal: true }),
};

const checkTransaction = optionCheck<TransactionRequest>('backend.transact', {
  compare: true,
  success: true,
  failure: true,
});

/** The checks of the requests of a backend's calls, most of whose fields are options too. */
export const checkRequestOf = {
  range: optionCheck<RangeRequest>('backend.range', {
    ...keys,
    revision: true,
    limit: true,
    sort: true,
    keysOnly: true,
    countOnly: true,
    serializable: true,
    minModRevision: true,
    maxModRevision: true,
    minCreateRevision: true,
    maxCreateRevision: true,
  }),
  put: optionCheck<PutRequest>('backend.put', {
    key: true,
    value: true,
    leaseId: true,
    previous: true,
    keepValue: true,
    keepLease: true,
  }),
  delete: optionCheck<DeleteRequest>('backend.delete', { ...keys, previous: true }),
  transact(request: unknown): void {
    checkTransaction(request);
    const { failure = [], success = [] } = (request ?? {}) as Partial<TransactionRequest>;
    for (const { type, ...fields } of [...success, ...failure])
      checkRequestOf[type === 'transaction' ? 'transact' : type]?.(fields);
  },
  grantLease: optionCheck<LeaseRequest>('backend.grantLease', { ttlMs: true, leaseId: true, endsWithProcess: true }),
  watch: optionCheck<WatchRequest>('backend.watch', { ...keys, startRevision: true, previous: true, ignore: true }),
};
