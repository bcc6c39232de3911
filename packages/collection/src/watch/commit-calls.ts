import type { Milliseconds } from '@flotilla/runtime';
import type { Entry } from '../entries/entry.ts';
import type { Bound, KeyRange } from '../entries/key-range.ts';

/** A collection, as far as the types of its changes need it. */
interface Source<Value, Key> {
  getEntry(key: never): Promise<Entry<Value, Key> | undefined>;
}

/** Some keys of a collection for `db.changes`: all of them, those within bounds, or one. */
export type ChangeRange<Value = unknown, Key = unknown> = KeyRange<Bound<Key>> & {
  readonly collection: Source<Value, Key>;
  /** One key, in the place of bounds. */
  readonly key?: Key extends readonly unknown[] ? Readonly<Key> : Key;
  /** What the changes of this range have as `range`; its position in the list unless given. */
  readonly name?: string;
};

/** Where `db.changes` begins, and what it gives. */
export interface ChangesOptions {
  /** Resumes behind the item with this cursor. Without one, and with `null` or an empty string, the feed begins at the call. */
  readonly after?: string | null | undefined;
  /** Gives the present entries as puts when the feed begins without a cursor, and after each reset. */
  readonly initial?: boolean | undefined;
  /** Gives each change the value that it has replaced. */
  readonly previous?: boolean | undefined;
  /** How often quiet ranges give a newer cursor; 3,000 unless given. Keep it well below the lifetime of old versions. */
  readonly progressMs?: Milliseconds | undefined;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** How long the cluster may be unavailable before the feed fails. Unless given, the feed keeps trying. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/** A change of one key. A comparison of `range` narrows the types of its key and value. */
export type CommitChange<Value = unknown, Key = unknown, Range = string | number> = {
  /** The name of the key's collection. */
  readonly collection: string;
  /** The name or the position of the first range that has the key. */
  readonly range: Range;
  readonly key: Key;
  /** With the option `previous`, the value that the change has replaced, if there was one. */
  readonly previous?: Value | undefined;
  readonly version: string;
} & (
  | { readonly type: 'put'; readonly value: Value }
  | { readonly type: 'delete'; readonly value?: undefined }
  | { readonly type: 'expire'; readonly value?: undefined }
);

/** What `db.changes` gives: the changes of one commit. An item without changes that is not `partial` says that the feed has caught up. */
export interface Commit<Change = CommitChange> {
  /** Resumes behind this item, in any process. It is safe in a URL and as the id of a server-sent event. */
  readonly cursor: string;
  readonly changes: Change[];
  /** The history is gone, and changes may have been missed. Forget what you know of the ranges. */
  readonly reset?: true;
  /** The next item goes on with the same commit, which is too large for one, or with the present entries. */
  readonly partial?: true;
}

type NameOf<Range, At> = Range extends { readonly name: infer Name }
  ? Name
  : (At extends `${infer Position extends number}` ? Position : number) | ('name' extends keyof Range ? string : never);

type ChangeOf<Range, At> = Range extends { readonly collection: Source<infer Value, infer Key> }
  ? CommitChange<Value, Key, NameOf<Range, At>>
  : never;

/** A range with the bounds that its collection's keys allow, and without unknown options. */
type Checked<Range> = Range extends { readonly collection: Source<infer Value, infer Key> }
  ? ChangeRange<Value, Key> & { readonly [Name in Exclude<keyof Range, keyof ChangeRange>]: never }
  : never;

/** The feed of whole commits. */
export interface ChangeCalls {
  /** The commits that change some ranges of collections, in order and each exactly once, with cursors from which the feed can be resumed. */
  changes<const Ranges extends readonly { readonly collection: Source<unknown, unknown> }[]>(
    ranges: Ranges & NoInfer<{ readonly [At in keyof Ranges]: Checked<Ranges[At]> }>,
    options?: ChangesOptions,
  ): AsyncIterableIterator<Commit<{ [At in keyof Ranges]: ChangeOf<Ranges[At], At> }[number]>>;
}
