import type { StoredFamily } from '@flotilla/engine';
import { keyText } from '@flotilla/region';
import type { RecordChange, RecordReader } from '../region-storage.ts';
import type { Garbage } from './garbage.ts';
import type { Lock } from './lock-record.ts';

/** A key that a step begins to write or locks, with its `keyText`, and with the writer's own lock for update if it has one. */
export interface TakenKey {
  readonly key: Uint8Array;
  readonly name: string;
  readonly lock: Lock | undefined;
}

/** A step in the life of a key, which watches of collections and an archive hear of. `name` is the `keyText`. */
export type EntryEvent =
  | { readonly type: 'locked'; readonly name: string; readonly start: bigint }
  | { readonly type: 'unlocked'; readonly name: string }
  | {
      readonly type: 'changed';
      readonly name: string;
      readonly commit: bigint;
      readonly expiresAtMs: number | undefined;
    };

/** The changes of a request, which take effect together or not at all. */
export class RecordChanges {
  readonly list: RecordChange[] = [];
  /** The heads among the changes, by the `keyText` of their keys. One that is deleted is empty. */
  readonly heads: Map<string, Uint8Array> = new Map();

  /** What the changes do to keys. */
  readonly entries: EntryEvent[] = [];

  /** The `keyText` of the keys whose lock the changes write, and of those whose lock they remove. */
  readonly locked: string[] = [];
  readonly unlocked: string[] = [];

  /** The keys that a reservation can keep from the step. The end of a write that has begun is not among them. */
  readonly taken: TakenKey[] = [];

  /** The `keyText` of the keys whose deletion the changes commit. */
  readonly deleted: string[] = [];

  /** Whether the changes begin a deletion that copies much to the history. A nearly exhausted disk lets them wait. */
  needsRoom = false;

  /** What the changes leave to the garbage collection. */
  garbage: Garbage[] | undefined;
  /** Whether the changes touch a key of the former layout, or leave a head that no record in the history leads to. */
  needsPassOfHeads = false;
  /** Whether a commit is not later than its key's newest, so that earlier `garbage` may no longer be true. */
  isOutOfOrder = false;

  /** The number of commits whose changes these are. */
  commits = 1;

  /** The last change of each record among the first `#indexed` of the list. */
  #latest: Map<string, RecordChange> | undefined;
  #indexed = 0;

  /** Reads the records as these changes leave them. */
  over(stored: RecordReader): RecordReader {
    return {
      get: (family, key) => {
        this.#latest ??= new Map();
        for (; this.#indexed < this.list.length; this.#indexed += 1) {
          const change = this.list[this.#indexed] as RecordChange;
          this.#latest.set(change.family + keyText(change.key), change);
        }
        const change = this.#latest.get(family + keyText(key));
        return change === undefined ? stored.get(family, key) : change.value;
      },
    };
  }

  leave(garbage: Garbage): void {
    if (this.garbage === undefined) this.garbage = [garbage];
    else this.garbage.push(garbage);
  }

  /** Writes a key's head, or deletes it for `noHead`. Every change of a head passes here, so that the row cache hears of it. */
  setHead(name: string, clusterKey: Uint8Array, head: Uint8Array): void {
    this.list.push({ family: 'write', key: clusterKey, value: head.length === 0 ? undefined : head });
    this.heads.set(name, head);
  }

  put(family: StoredFamily, key: Uint8Array, value: Uint8Array): void {
    this.list.push({ family, key, value });
  }

  delete(family: StoredFamily, key: Uint8Array): void {
    this.list.push({ family, key, value: undefined });
  }
}
