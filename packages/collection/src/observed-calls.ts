// The methods of collections, indexes, transactions and snapshots that are calls, with what an observer has to know of each.
import { type CallPlan, listedRows, oneRow } from '@flotilla/client';

const read = { key: 0, rows: oneRow } as const satisfies CallPlan;
const readMany = { key: 0, isBatch: true, rows: listedRows } as const satisfies CallPlan;
const walk = { kind: 'items', key: 0 } as const satisfies CallPlan;
const noRows = (): number => 0;

const lookups = {
  get: read,
  getEntry: read,
  scan: walk,
  keys: walk,
  page: { key: 0, rows: (page: { readonly entries: readonly unknown[] }) => page.entries.length },
  count: read,
  aggregate: { key: 0, rows: (totals: unknown) => (Array.isArray(totals) ? totals.length : 1) },
} as const;

/** The calls of an index in a transaction or a snapshot. */
export const indexCalls = lookups;

/** What an index has beyond those. */
export const indexWrites = { clear: { key: 0 } } as const;

/** The calls of a collection in a snapshot. */
export const viewCalls = { ...lookups, has: { key: 0, rows: Number }, getMany: readMany } as const;

/** What a collection has beyond those in a transaction. */
export const transactionCalls = {
  getForUpdate: read,
  getManyForUpdate: readMany,
  put: { kind: 'buffered', key: 0, value: 1 },
  add: { kind: 'buffered', value: 0 },
  patch: { kind: 'buffered', key: 0, value: 1 },
  delete: { kind: 'buffered', key: 0 },
} as const;

/** `update` and `increment`. */
export const changeCall = read;

/** The calls of a collection. */
export const collectionCalls = {
  ...viewCalls,
  put: { key: 0, value: 1 },
  add: { value: 0 },
  delete: { key: 0 },
  touch: { key: 0 },
  update: changeCall,
  increment: changeCall,
  patch: { ...changeCall, value: 1 },
  batch: { value: 0, isBatch: true },
  clear: { key: 0 },
  watch: { kind: 'feed', key: 0, waits: true },
  rewrite: { rows: noRows },
  createIndex: {},
  ensureIndexes: {},
  dropIndex: {},
  checkIndex: {},
  indexes: { rows: listedRows },
} as const;

/** The calls of a snapshot on transactional keys. */
export const keyReads = { get: read, getMany: readMany, scan: walk } as const;

/** Those of a transaction. */
export const keyCalls = {
  ...keyReads,
  getForUpdate: read,
  getManyForUpdate: readMany,
  put: transactionCalls.put,
  delete: transactionCalls.delete,
  commit: {},
  rollback: {},
} as const;
