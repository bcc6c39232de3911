// The methods of a queue that are calls, with what an observer has to know of each.
import { listedRows, oneRow } from '@flotilla/txn-client';

/** The calls of a queue that return a promise. */
export const queueCalls = {
  add: { sends: true, value: 0 },
  addMany: { sends: true, isBatch: true, value: 0 },
  counts: { rows: oneRow },
  survey: { rows: oneRow },
  get: { key: 0, rows: oneRow },
  ended: { key: 0, rows: oneRow, waits: true },
  drained: { waits: true },
  failed: { rows: listedRows },
  retry: { key: 0 },
  remove: { key: 0 },
  clear: { key: 0 },
  schedule: { key: 0, value: 2 },
  schedules: { rows: listedRows },
  unschedule: { key: 0 },
} as const;

/** `list`, as it is awaited and as it is iterated. */
export const listCalls = { page: { rows: listedRows }, items: { kind: 'items' } } as const;

/** The calls of a queue in a transaction. */
export const joinedCalls = {
  add: { kind: 'buffered', sends: true, value: 0 },
  remove: { kind: 'buffered', key: 0 },
} as const;
