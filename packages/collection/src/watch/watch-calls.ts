/**
 * What a watch gives. `current` says that the watch has caught up. `reset` says that the history is gone: the watcher forgets what it
 * knows, and gets the present entries as puts, and then `current`.
 */
export type Change<Value, Key = string> =
  | { readonly type: 'put'; readonly key: Key; readonly value: Value; readonly version: string }
  | { readonly type: 'delete' | 'expire'; readonly key: Key; readonly version: string }
  | { readonly type: 'current' | 'reset'; readonly version: string };

/** Where a watch begins; unless given, at the call. */
export interface WatchOptions {
  /** Resumes behind this version. */
  readonly after?: string | undefined;
  /** First gives the present entries as puts, in the order of their keys. */
  readonly initial?: boolean | undefined;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** How long the cluster may be unavailable before the watch fails. Unless given, the watch keeps trying. */
  readonly timeoutMs?: number | undefined;
}
