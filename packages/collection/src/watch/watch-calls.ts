import type { Milliseconds } from '@flotilla/runtime';

/** The place of a change in its watch. */
export interface Resumable {
  /** As `after`, resumes behind this change, also within a commit. It is safe in a URL. It is not enumerable, so copies and JSON leave it out. */
  readonly cursor: string;
}

/**
 * What a watch gives. `current` says that the watch has caught up. `reset` says that the history is gone: the watcher forgets what it
 * knows, and gets the present entries as puts, and then `current`. Each type is a member of its own, or a change would not narrow by one check after another.
 */
export type Change<Value, Key = string> = Resumable & PlainChange<Value, Key>;

/** A change without its cursor. */
export type PlainChange<Value, Key> =
  | { readonly type: 'put'; readonly key: Key; readonly value: Value; readonly version: string }
  | { readonly type: 'delete'; readonly key: Key; readonly version: string }
  | { readonly type: 'expire'; readonly key: Key; readonly version: string }
  | { readonly type: 'current'; readonly version: string }
  | { readonly type: 'reset'; readonly version: string };

/**
 * What a watch with `previous` gives. A put has no `previous` if its key was absent, or if it is one of the present entries. Every kind has
 * every member, so that a loop can take a change apart.
 */
export type ChangeWithPrevious<Value, Key = string> = Resumable & PlainChangeWithPrevious<Value, Key>;

/** Such a change without its cursor. */
export type PlainChangeWithPrevious<Value, Key> =
  | {
      readonly type: 'put';
      readonly key: Key;
      readonly value: Value;
      readonly previous?: Value | undefined;
      readonly version: string;
    }
  | {
      readonly type: 'delete';
      readonly key: Key;
      readonly value?: undefined;
      readonly previous: Value;
      readonly version: string;
    }
  | {
      readonly type: 'expire';
      readonly key: Key;
      readonly value?: undefined;
      readonly previous: Value;
      readonly version: string;
    }
  | {
      readonly type: 'current';
      readonly key?: undefined;
      readonly value?: undefined;
      readonly previous?: undefined;
      readonly version: string;
    }
  | {
      readonly type: 'reset';
      readonly key?: undefined;
      readonly value?: undefined;
      readonly previous?: undefined;
      readonly version: string;
    };

/** Where a watch begins; unless given, at the call. */
export interface WatchOptions {
  /** Resumes behind the change with this `cursor`, or behind all changes with this version. */
  readonly after?: string | undefined;
  /** First gives the present entries as puts, in the order of their keys. */
  readonly initial?: boolean | undefined;
  /** Gives each change the value that it has replaced. */
  readonly previous?: boolean | undefined;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** How long the cluster may be unavailable before the watch fails. Unless given, the watch keeps trying. */
  readonly timeoutMs?: Milliseconds | undefined;
}
