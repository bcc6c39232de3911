import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import type { KeyRange } from '../backend/key-value.ts';
import type { WatchEvent, WatchRequest } from '../backend/watch.ts';
import { ClosedError, callerError } from '../coordination-error.ts';

/** A change to wait for. */
export interface AwaitedChange {
  readonly range: KeyRange;
  readonly type: 'put' | 'delete';
  /** The revision from which on it counts. */
  readonly fromRevision: bigint;
}

/**
 * Resolves once a key of the range has been put, or deleted, at `fromRevision` or later; with `unknown` when that cannot be told any more,
 * because the time in question is compacted: the caller has to read again.
 *
 * @throws the signal's reason once it has aborted.
 * @throws {CoordinationError} for a permanent failure.
 */
export async function awaitChange(
  backend: CoordinationBackend,
  change: AwaitedChange,
  signal: AbortSignal,
  action: string,
): Promise<'changed' | 'unknown'> {
  const { range, type, fromRevision } = change;
  const request = { ...range, startRevision: fromRevision, ignore: type === 'put' ? 'delete' : 'put' } as const;
  for await (const _event of eventsOf(backend, request, signal, action)) return 'changed';
  return 'unknown';
}

/** The events of a watch, which end only where its history is compacted. Throws as {@link awaitChange} does. */
export async function* eventsOf(
  backend: CoordinationBackend,
  request: WatchRequest,
  signal: AbortSignal,
  action: string,
): AsyncGenerator<WatchEvent, void> {
  signal.throwIfAborted();
  const watch = backend.watch(request, { signal });
  try {
    for await (const update of watch) {
      if (update.type === 'compacted') return;
      if (update.type === 'events') yield* update.events;
    }
  } catch (error) {
    signal.throwIfAborted();
    throw callerError(error, action);
  } finally {
    await watch.close();
  }
  signal.throwIfAborted();
  throw new ClosedError(`${action}: the watch was ended`);
}
