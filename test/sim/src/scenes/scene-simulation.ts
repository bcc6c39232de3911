// Plays the scenes that are arranged for rare planted bugs. In the other profiles such a bug is caught by one seed in hundreds, and by
// another one after each change of the product. A scene brings its situation about in every seed, which decides only the timing and the sizes.
import { TestCluster } from '@flotilla/test-harness';
import { EventTrace } from '../event-trace.ts';
import type { SimulationOutcome } from '../simulation.ts';
import { describeFailure, ViolationError } from '../violation-error.ts';
import { racingCheckedCommits } from './checked-commit-scene.ts';
import { queriesFromColumnCache } from './column-cache-scene.ts';
import { commitsAcrossBoundary } from './commit-extent-scene.ts';
import {
  abandonedBuild,
  formerWriterBehindSplit,
  lookupAcrossRegions,
  writerBehindSplit,
  writerOfFormerIndexes,
} from './index-scenes.ts';
import { formerVotersCutOff } from './joint-scene.ts';
import { campaignAfterAbandonedTransfer, restartAfterShorterLog } from './leader-scenes.ts';
import { newcomersWithoutIndexes } from './newcomer-scene.ts';
import { openingsAloneAndServed } from './openings-scene.ts';
import { indexFromBuildToRemoval } from './page-scenes.ts';
import { racingPatches } from './patch-scene.ts';
import { totalsOfLongScans } from './pushdown-scene.ts';
import { batchBeyondAnswer, scanOverOverwrittenKey } from './read-scenes.ts';
import { loneRelay } from './relay-scene.ts';
import { scansOfRowCache } from './row-cache-scene.ts';
import type { Scene } from './scene.ts';
import { collectionBeforeOverwrite, scanOverFirstLocks } from './version-scenes.ts';

/** Seeds take these in turn. A new scene goes to the end, so that the first seeds keep theirs. */
export const scenes: readonly Scene[] = [
  formerVotersCutOff,
  writerOfFormerIndexes,
  writerBehindSplit,
  lookupAcrossRegions,
  abandonedBuild,
  batchBeyondAnswer,
  scanOverOverwrittenKey,
  loneRelay,
  openingsAloneAndServed,
  restartAfterShorterLog,
  campaignAfterAbandonedTransfer,
  collectionBeforeOverwrite,
  scanOverFirstLocks,
  formerWriterBehindSplit,
  indexFromBuildToRemoval,
  racingPatches,
  totalsOfLongScans,
  racingCheckedCommits,
  newcomersWithoutIndexes,
  queriesFromColumnCache,
  commitsAcrossBoundary,
  scansOfRowCache,
];

/** The scene that a seed of the profile `scenes` plays. */
export function sceneOf(seed: number): Scene {
  return scenes.at((seed - 1) % scenes.length) as Scene;
}

/** Plays one seed of the profile `scenes`. A violation becomes part of the outcome; the promise does not reject. */
export async function simulateScene(seed: number): Promise<SimulationOutcome> {
  const { description, options, play } = sceneOf(seed);
  const cluster = new TestCluster({ seed, syncMs: { min: 0.1, max: 4 }, ...options });
  const trace = new EventTrace(() => cluster.world.nowMs);
  trace.note(description);
  const message = await play({ cluster, random: cluster.world.random.fork('scene'), trace })
    .then(async () => {
      const failed = cluster.nodes.find(({ fatal }) => fatal !== undefined);
      if (failed !== undefined) throw new ViolationError(`${failed.name} stopped: ${failed.fatal?.message}`);
      if (cluster.brokenInvariants.length > 0) throw cluster.brokenInvariants[0];
      await cluster.close();
    })
    .then(() => undefined, describeFailure);
  trace.note('the scene is over');
  return {
    seed,
    traceHash: trace.hash,
    virtualMs: cluster.world.nowMs,
    operations: 0,
    regions: cluster.scheduler.isBootstrapped() ? cluster.scheduler.regions().length : 0,
    failure: message === undefined ? undefined : { message, tail: trace.tail() },
    history: undefined,
    elleHistory: undefined,
  };
}
