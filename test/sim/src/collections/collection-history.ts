// The operations that the clients of a collection record. Each has a process of its own, and the key that it concerns.
import type { Operation } from '@flotilla/test-harness';

/** The first process of these operations, so that one history can hold those of other clients too. */
export const firstCollectionProcess = 1_000_000;

/** An entry that a read has found. */
export type FoundEntry = {
  readonly value: string;
  readonly version: string;
  /** From the beginning of the read to the entry's expiry; only where all clocks are right. */
  readonly leftMs?: number;
};

/** What a watch has reported. */
export type Report = {
  readonly type: 'put' | 'delete' | 'expire' | 'current' | 'reset';
  readonly version: string;
  readonly key?: string;
  readonly value?: string;
};

/** The input and the output of each operation. */
export interface CollectionCalls {
  readonly read: [null, FoundEntry | null];
  /** Every value is written once, to one key or by a batch to several. Answers the version. `ttlMs` is there where all clocks are right. */
  readonly write: [{ readonly value: string; readonly ttlMs?: number }, string];
  /** A write on the condition that the key still has the value that was read. Answers null if the condition failed. */
  readonly swap: [{ readonly value: string; readonly expected: string | null }, string | null];
  readonly remove: [null, null];
  /** Adds a power of {@link counterBase} that no other increment of the key adds. */
  readonly increment: [number, number];
  /** The entries whose keys begin with the operation's key, as of one version. */
  readonly scan: [null, { readonly version: string; readonly entries: { readonly [key: string]: FoundEntry } }];
  /** The operation's key names the watcher. */
  readonly watch: [null, Report];
}

/** An operation of one kind; its output counts only if its outcome is `ok`. */
export type Call<Name extends keyof CollectionCalls> = Omit<Operation, 'input' | 'output'> & {
  readonly input: CollectionCalls[Name][0];
  readonly output: CollectionCalls[Name][1];
};

/** Each digit of a counter in this base tells how often one increment has been applied. */
export const counterBase = 4;

/** The operations of one kind. */
export function callsOf<Name extends keyof CollectionCalls>(operations: readonly Operation[], op: Name): Call<Name>[] {
  return operations.filter((one) => one.op === op) as unknown as Call<Name>[];
}

/** The operations of one kind that succeeded. */
export function answeredOf<Name extends keyof CollectionCalls>(
  operations: readonly Operation[],
  op: Name,
): Call<Name>[] {
  return callsOf(operations, op).filter(({ outcome }) => outcome === 'ok');
}

/** What a key is used for, which its second part tells. A mortal key is written once, with a time to live. */
export function kindOf(key: string): 'register' | 'counter' | 'mortal' {
  const part = key.split('/')[1];
  return part === 'n' ? 'counter' : part === 't' ? 'mortal' : 'register';
}

/** A value that an operation has found under a key, or that a watch has reported for it; null for no value. */
export interface Sighting {
  readonly key: string;
  readonly entry: FoundEntry | null;
  readonly by: Operation;
}

/** Everything that reads, scans, increments and watches have shown. An increment tells no version, so that its version is empty. */
export function sightingsOf(operations: readonly Operation[]): Sighting[] {
  return [
    ...answeredOf(operations, 'read').map((by) => ({ key: by.key, entry: by.output, by })),
    ...answeredOf(operations, 'increment').map((by) => ({
      key: by.key,
      entry: { value: String(by.output), version: '' },
      by,
    })),
    ...answeredOf(operations, 'scan').flatMap((by) =>
      Object.entries(by.output.entries).map(([key, entry]) => ({ key, entry, by })),
    ),
    ...answeredOf(operations, 'watch').flatMap((by) => {
      const { key, value, version } = by.output;
      return key === undefined ? [] : [{ key, entry: value === undefined ? null : { value, version }, by }];
    }),
  ];
}

/** Groups items by their key, in their order. */
export function byKey<Item extends { readonly key: string }>(items: readonly Item[]): Map<string, Item[]> {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const group = groups.get(item.key);
    if (group === undefined) groups.set(item.key, [item]);
    else group.push(item);
  }
  return groups;
}
