import type { IndexModel } from '../index-models.ts';
import { ViolationError } from '../violation-error.ts';
import { checkLiveness, type Patience } from './check-liveness.ts';
import { checkOrder } from './check-order.ts';
import { checkWatch } from './check-watches.ts';
import { CommitLog } from './commit-log.ts';
import { describeCall, type History } from './history.ts';
import { collectionOf, type Item } from './query.ts';

/** What the checker has to know of a run besides its history. */
export interface Circumstances extends Patience {
  readonly hasTrueClocks: boolean;
  /** Whether old versions were collected, which may reset a watch. */
  readonly hasCollected: boolean;
  /** The indexes that the items have had all the time. */
  readonly lastingIndexes: readonly IndexModel[];
}

/** The one checker of all calls. Returns how much it has judged. @throws {ViolationError} for the first broken promise. */
export function judge(history: History, circumstances: Circumstances): Record<string, number> {
  const [complaint] = history.complaints;
  if (complaint !== undefined) throw new ViolationError(complaint);
  const log = new CommitLog(history, circumstances.hasTrueClocks);
  for (const watch of history.watches) checkWatch(watch, log, circumstances.hasCollected);
  const reads = checkOrder(history, log);
  for (const index of circumstances.lastingIndexes) if (index.options.unique) checkUnique(index, log);
  checkJobs(history, log);
  return {
    commits: log.commits.length,
    'judged reads': reads,
    'calls that had to end soon': checkLiveness(history, circumstances),
    'watched changes': history.watches.reduce((sum, { reports }) => sum + reports.length, 0),
    'jobs begun': history.jobStarts.length,
  };
}

/** An entry that expires gives its fields up before its expiry is committed, so only lasting entries count. */
function checkUnique({ name, rowsOf }: IndexModel, log: CommitLog): void {
  for (const { position } of log.commits) {
    const items = log
      .stateAt(position)
      .filter(({ expiry, place }) => collectionOf(place) === 'items' && expiry === undefined);
    const rows = items.flatMap(({ value }) => rowsOf(value as Item));
    if (new Set(rows).size < rows.length)
      throw new ViolationError(`unique index: two entries have one ${name} after ${log.describe(position)}`);
  }
}

/** A job runs if it was added, and only then. One that was added in a transaction shares that transaction's fate. */
function checkJobs({ calls, jobStarts }: History, log: CommitLog): void {
  const begun = new Set(jobStarts.map(({ id }) => id));
  for (const call of calls) {
    for (const run of call.runs) {
      const isLast = run === call.runs.at(-1);
      const hasWrites = run.writes.length > 0;
      const isAdded = hasWrites ? log.commitOf(run) !== undefined : isLast && call.outcome === 'ok';
      const mayBeAdded = isAdded || (!hasWrites && isLast && call.outcome === 'unknown');
      for (const id of run.jobs) {
        if (isAdded && !begun.has(id)) throw new ViolationError(`jobs: ${id} of ${describeCall(call)} has never run`);
        if (!mayBeAdded && begun.has(id))
          throw new ViolationError(`jobs: ${id} has run, although ${describeCall(call)} has not added it`);
      }
    }
  }
}
