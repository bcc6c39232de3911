import { SchedulerError } from '@flotilla/scheduler-client';

/** The attributes of a store that an administrator sets. All its other stats are measured. */
export interface StoreAttributes {
  /** Where the store is and what it is for, such as `zone: north`. Letter case does not matter. They win over the node's own labels. */
  readonly labels: Readonly<Record<string, string>>;
  /** The store's share of leaders relative to a store of weight 1, from 0.001 to 1000. */
  readonly leaderWeight: number;
  readonly regionWeight: number;
  /** Only regions of the same namespace have replicas on it. */
  readonly namespace: string;
}

/** The namespace of stores and regions that belong to no other. */
export const globalNamespace = 'global';

/** The attributes of a store for which none were set. */
export const defaultStoreAttributes: StoreAttributes = Object.freeze({
  labels: Object.freeze({}),
  leaderWeight: 1,
  regionWeight: 1,
  namespace: globalNamespace,
});

/**
 * Puts changes into a store's attributes; a label with an empty value goes.
 *
 * @throws {SchedulerError} with code `invalidArgument`.
 */
export function changeAttributes(known: StoreAttributes, changes: Partial<StoreAttributes>): StoreAttributes {
  const changed = { ...known, ...changes, labels: { ...known.labels, ...changes.labels } };
  for (const field of ['leaderWeight', 'regionWeight'] as const) {
    const weight = changed[field];
    if (weight >= 0.001 && weight <= 1000) continue;
    throw new SchedulerError('invalidArgument', `${field}: expected a number from 0.001 to 1000, got ${weight}`);
  }
  if (changed.namespace === '') throw new SchedulerError('invalidArgument', 'namespace: expected a name');
  const labels = Object.fromEntries(Object.entries(changed.labels).filter(([, value]) => value !== ''));
  return { ...changed, labels };
}

/** Regions whose first key is in a range belong to a namespace. Keys are in hexadecimal; an empty end is the end of all keys. */
export interface NamespaceRange {
  readonly namespace: string;
  readonly startKey: string;
  readonly endKey: string;
}
