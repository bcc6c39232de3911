import { TransactionError } from '@flotilla/txn-client';
import { type CollectionCallOptions, invalid, shown } from '../call-options.ts';
import type { CollectionFactory } from '../collection-calls.ts';
import { collectionPrefix, defaultName, stateOf, stateText, stateWith } from './migration-state.ts';

/** The options of `takeBackStep`. */
export interface TakeBackOptions extends CollectionCallOptions {
  /** The `name` of `migrate`. */
  readonly name?: string | undefined;
  /** Also takes back a step that has not failed, as after a kill. A process that still runs the step is fenced, and begins the step again. */
  readonly force?: boolean | undefined;
}

/**
 * Records that an unfinished step of `migrate` has never begun, so that earlier programs start again. What the step has written stays.
 *
 * @throws {TransactionError} with code `invalidArgument` unless this is the unfinished step, and `conflict` if the step may be running.
 */
export async function takeBackStep(
  client: { readonly collection: CollectionFactory },
  step: number,
  { force = false, name = defaultName, signal, timeoutMs }: TakeBackOptions = {},
): Promise<void> {
  const records = client.collection(collectionPrefix + name);
  const entry = await records.getEntry('state', { signal, timeoutMs });
  const state = stateOf(records.name, entry?.value);
  if (entry === undefined || state.begun?.step !== step) {
    const cause = entry === undefined ? `no migration with the name ${shown(name)} has run` : stateText(state);
    throw invalid(`only an unfinished step can be taken back, and step ${step} is none: ${cause}`);
  }
  if (state.begun.lease !== undefined && !force)
    throw new TransactionError('conflict', `step ${step} is running, or its process was killed`);
  const before = stateWith(state.done, undefined, state.compatible);
  await records.put('state', before, { ifVersion: entry.version, signal, timeoutMs });
}
