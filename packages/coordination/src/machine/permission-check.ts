import type { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import type { Accounts } from './accounts.ts';
import { type KeyText, textRangeOf } from './key-index.ts';
import type { LeaseTable } from './lease-table.ts';

/** The state that permissions depend on. */
interface GuardedStore {
  readonly accounts: Accounts;
  readonly leases: LeaseTable;
}

type Caller = coordinationpb.Caller | undefined;

/** @throws {MachineError} when the command's caller may not give it. Source: etcd. */
export function checkCommandPermission(store: GuardedStore, command: coordinationpb.Command): void {
  const { caller, put, deleteRange, txn, leaseRevoke, account, plan } = command;
  const { accounts } = store;
  if (!accounts.binds(caller)) return;
  accounts.checkMember(caller);
  if (put !== undefined) checkPut(store, caller, put);
  else if (deleteRange !== undefined) checkDelete(store, caller, deleteRange);
  else if (txn !== undefined) checkTransaction(store, caller, txn);
  else if (leaseRevoke !== undefined) checkLease(store, caller, leaseRevoke.ID);
  else if (account !== undefined || plan !== undefined) accounts.checkAdministrator(caller);
  // etcd leaves the rest to everybody who has logged in.
  else if (caller.isCertified && command.leaseGrant === undefined) accounts.checkAdministrator(caller);
}

/** @throws {MachineError} when the query's caller may not know the answer. Source: etcd. */
export function checkQueryPermission(
  store: GuardedStore & { keysOfLease(id: bigint): KeyText[] },
  query: coordinationpb.Query,
): void {
  const { caller, range, txn, account, watchStart, leaseTimeToLive, administration } = query;
  const { accounts } = store;
  if (!accounts.binds(caller)) return;
  if (account === undefined) accounts.checkMember(caller);
  const read = range ?? watchStart;
  if (read !== undefined) accounts.checkRange(caller, 'read', textRangeOf(read.key, read.rangeEnd));
  else if (txn !== undefined) checkTransaction(store, caller, txn);
  else if (account !== undefined) accounts.checkQuery(caller, account);
  else if (administration !== undefined) accounts.checkAdministrator(caller);
  else if (leaseTimeToLive?.keys === true) {
    const keys = store.keysOfLease(leaseTimeToLive.ID);
    for (const key of keys) accounts.checkRange(caller, 'read', { start: key, end: undefined });
  }
}

function checkPut({ accounts, ...store }: GuardedStore, caller: Caller, request: etcdserverpb.PutRequest): void {
  const range = textRangeOf(request.key, new Uint8Array(0));
  accounts.checkRange(caller, 'write', range);
  checkLease({ accounts, ...store }, caller, request.lease);
  if (request.prevKv) accounts.checkRange(caller, 'read', range);
}

function checkDelete({ accounts }: GuardedStore, caller: Caller, request: etcdserverpb.DeleteRangeRequest): void {
  const range = textRangeOf(request.key, request.rangeEnd);
  accounts.checkRange(caller, 'write', range);
  if (request.prevKv) accounts.checkRange(caller, 'read', range);
}

/**
 * Checks both branches, whichever is taken, and read access to the compared keys: the answer reveals whether the
 * comparisons hold.
 */
function checkTransaction(store: GuardedStore, caller: Caller, request: etcdserverpb.TxnRequest): void {
  const { accounts } = store;
  for (const { key, rangeEnd } of request.compare) accounts.checkRange(caller, 'read', textRangeOf(key, rangeEnd));
  for (const operation of [...request.success, ...request.failure]) {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestRange !== undefined) {
      accounts.checkRange(caller, 'read', textRangeOf(requestRange.key, requestRange.rangeEnd));
    }
    if (requestPut !== undefined) checkPut(store, caller, requestPut);
    if (requestDeleteRange !== undefined) checkDelete(store, caller, requestDeleteRange);
    if (requestTxn !== undefined) checkTransaction(store, caller, requestTxn);
  }
}

/**
 * Checks the caller's access to a lease's keys: revoking a lease deletes them, and a caller who attaches a key may have
 * to revoke it.
 */
function checkLease({ accounts, leases }: GuardedStore, caller: Caller, id: bigint): void {
  for (const key of leases.get(id)?.keys ?? []) accounts.checkRange(caller, 'write', { start: key, end: undefined });
}
