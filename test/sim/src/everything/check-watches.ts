import { ViolationError } from '../violation-error.ts';
import type { CommitLog } from './commit-log.ts';
import type { Report, Watch } from './history.ts';
import { answerOf, collectionOf, describeAnswer, isSameValue, type Place } from './query.ts';

/** A watch gives the entries of one state, and then each change in its ranges once and in order. @throws {ViolationError} otherwise. */
export function checkWatch(watch: Watch, log: CommitLog, mayBeReset: boolean): void {
  const refuse = (text: string): never => {
    throw new ViolationError(`watch: the watch of ${watch.client} from ${watch.began.ms.toFixed(1)} ms ${text}`);
  };
  /** The present entries, while they are being given. */
  let entries: Report[] | undefined = watch.after === undefined ? [] : undefined;
  let position = watch.after === undefined ? 0 : log.positionOf(watch.after);
  /** The changes of the commit at `position` that have not been given yet. */
  let due: Report[] = [];
  const advance = (upTo: number): void => {
    while (due.length === 0 && position < upTo) {
      position += 1;
      due = watch.ranges.flatMap((range) => answerOf(range, log.commitAt(position).changes));
    }
  };
  for (const report of watch.reports) {
    const { place, previous, type, value, version } = report;
    if (type === 'reset') {
      if (!mayBeReset) refuse('was reset, although no version was collected');
      entries = [];
      due = [];
    } else if (entries !== undefined && type === 'current') {
      position = log.positionOf(version);
      const complaint = flawOfEntries(entries, watch, log, position);
      if (complaint !== undefined) refuse(complaint);
      entries = undefined;
    } else if (entries !== undefined) entries.push(report);
    else {
      advance(log.positionOf(version));
      const change = due.find((one) => one.place === place && one.version === version);
      if (change === undefined && due.length > 0) refuse(`has left out ${log.describe(position)}`);
      if (type === 'current' || type === 'cursor') continue;
      if (change?.type !== type || !isSameValue(change.value, value))
        refuse(`has given a ${type} of ${place} at ${version} again, or wrongly`);
      if (watch.hasPrevious && !isSameValue(previous, log.entryAt(position - 1, place as Place)?.value))
        refuse(`has given a wrong previous value with ${log.describe(position)}`);
      due = due.filter((one) => one !== change);
    }
  }
}

function flawOfEntries(
  given: readonly Report[],
  { ranges }: Watch,
  log: CommitLog,
  position: number,
): string | undefined {
  // Collections come in the order of their stored names.
  const entries = given.toSorted((one, other) =>
    collectionOf(one.place as Place).localeCompare(collectionOf(other.place as Place)),
  );
  const isGiven = (place: Place) => entries.some((entry) => entry.place === place);
  const wanted = ranges
    .flatMap((range) => answerOf(range, log.stateAt(position)))
    .filter(({ expiry, place }) => expiry === undefined || isGiven(place));
  const isRight =
    wanted.length === entries.length &&
    wanted.every(
      ({ value, version }, at) => entries[at]?.version === version && isSameValue(entries[at]?.value, value),
    );
  return isRight
    ? undefined
    : `has begun with other entries than ${describeAnswer(wanted)}, which follow ${log.describe(position)}`;
}
