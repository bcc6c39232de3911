// Finds the indexes that need a rebuild. Any may turn up later, from a backup or from a client of release 0.9, so this is done again and again.
import { hasFeature, isRestoring } from '@flotilla/txn-client';
import { hasCurrentRows, isRebuild } from '@flotilla/txn-format';
import type { CollectionCallOptions } from '../call-options.ts';
import { listIndexedCollections } from '../entries/entry-ranges.ts';
import { withinTime } from '../entries/timed-call.ts';
import { ConfinedCollection, type ConfinedDependencies } from './confined-collection.ts';
import { nextStepOf, SchemaChangeRunner } from './schema-change.ts';

/** The work of a run is lost if its process ends first, so a process that is about to end takes small ones. */
const bytesPerShortRun = 1024 * 1024;
/** A failure may take the time of a call, and others wait for the sweep. */
const maxFailures = 8;

/** Whether all nodes can keep rows 5. */
export function allowsCurrentRows(deps: ConfinedDependencies, limits: CollectionCallOptions): Promise<boolean> {
  return withinTime(deps, limits, (time) => hasFeature(deps.clusterVersion, 'indexRows', time));
}

/**
 * Begins the rebuilds that are due, which the nodes then carry out. With `finishes` the caller does that itself, whoever else is at work.
 * Resolves with `'notYet'` while a node is of release 0.9, or a restore is under way.
 */
export async function rebuildIndexes(
  deps: ConfinedDependencies,
  { finishes = false, signal }: { readonly finishes?: boolean; readonly signal: AbortSignal | undefined },
): Promise<'notYet' | 'partly' | 'done'> {
  // A build over half of a backup would miss the other half.
  if (!(await allowsCurrentRows(deps, { signal })) || (await isRestoring(deps))) return 'notYet';
  let failures = 0;
  for (const name of await listIndexedCollections(deps, { signal })) {
    try {
      await rebuildIn(deps, new ConfinedCollection(deps, name, { signal }), finishes);
    } catch (error) {
      if (signal?.aborted === true) throw error;
      deps.runtime.logger.debug('the rebuild of an index could not be begun; trying again', {
        collection: name,
        error,
      });
      failures += 1;
      if (failures === maxFailures) break;
    }
  }
  return failures === 0 ? 'done' : 'partly';
}

async function rebuildIn(deps: ConfinedDependencies, collection: ConfinedCollection, finishes: boolean): Promise<void> {
  const { catalog, change } = await collection.readState();
  const isUnattended = change === undefined && catalog.indexes.some(({ isReady }) => !isReady);
  const hasWork = catalog.indexes.some((index) => !hasCurrentRows(index) || isRebuild(index));
  if (!hasWork && !isUnattended && !(finishes && catalog.indexes.some(({ replaces }) => replaces))) return;
  const runner = new SchemaChangeRunner(
    collection,
    deps.runtime,
    deps.config.scanPagePairs,
    undefined,
    bytesPerShortRun,
  );
  do await runner.beginRebuild();
  while (finishes && (await finish(collection, runner)));
}

/** Resolves with whether there was a step to take. */
async function finish(collection: ConfinedCollection, runner: SchemaChangeRunner): Promise<boolean> {
  for (let hasStepped = false; ; hasStepped = true) {
    const state = await collection.readState();
    if (nextStepOf(state) === undefined) return hasStepped;
    await runner.advance(state, { takesOver: true });
  }
}
