import type { Operation } from '@flotilla/test-harness';
import { answeredOf, byKey, type Call, kindOf } from './collection-history.ts';
import { Conviction } from './conviction.ts';
import type { KnownWrite } from './known-versions.ts';
import { WatchedCopy } from './watched-copy.ts';

/**
 * Checks that each copy which a watch has kept up equals the collection at every version. The collection's state is known from the
 * versions of writes, from scans, from the other watches, and from reads and deletions, which lie between two versions.
 */
export function checkWatches(operations: readonly Operation[], known: readonly KnownWrite[]): number {
  const reports = answeredOf(operations, 'watch');
  const copies = [...byKey(reports)].flatMap(([watcher, own]) => WatchedCopy.replay(watcher, own));
  const changes = [...known, ...reports.flatMap(removalIn)];
  const scans = answeredOf(operations, 'scan');
  const absences = absencesOf(operations, known, reports);
  let steps = 0;
  for (const copy of copies) {
    for (const { by, key, value, version } of changes) {
      if (!copy.follows(version)) continue;
      steps += 1;
      const state = copy.stateAt(key, version);
      if (state.version !== version || state.value !== value)
        throw new Conviction(`${copy.watcher} has missed the change of ${key} at ${version}`, by);
    }
    for (const scan of scans) if (copy.covers(scan.output.version)) steps += compare(copy, scan);
    for (const { by, from, to } of absences) {
      if (!copy.covers(from) || !copy.covers(to)) continue;
      steps += 1;
      if (!copy.valuesBetween(by.key, from, to).includes(null))
        throw new Conviction(`${copy.watcher} has kept ${by.key} from ${from} to ${to}, although it was gone`, by);
    }
  }
  return steps;
}

function removalIn(by: Call<'watch'>): { key: string; value: null; version: string; by: Operation }[] {
  const { key, value, version } = by.output;
  return key !== undefined && value === undefined ? [{ key, value: null, version, by }] : [];
}

/** Leaves mortal keys out: a scan hides what has expired by the time it reads, whatever its version. */
function compare(copy: WatchedCopy, scan: Call<'scan'>): number {
  const { entries, version } = scan.output;
  const keys = [...copy.keys, ...Object.keys(entries)].filter(
    (key) => key.startsWith(scan.key) && kindOf(key) !== 'mortal',
  );
  for (const key of keys) {
    const [copied, scanned] = [copy.stateAt(key, version).value, entries[key]?.value ?? null];
    if (copied !== scanned)
      throw new Conviction(`at ${version} ${copy.watcher} has ${key} as ${copied}, and a scan as ${scanned}`, scan);
  }
  return keys.length;
}

/** A key was absent at some version from `from` to just before `to`. */
interface Absence {
  readonly by: Operation;
  readonly from: string;
  readonly to: string;
}

/** A deletion, or a read of nothing, lies behind what was reported or written to its key before, and before every write that begins later. */
function absencesOf(
  operations: readonly Operation[],
  known: readonly KnownWrite[],
  reports: readonly Call<'watch'>[],
): Absence[] {
  const reads = answeredOf(operations, 'read').filter(({ key, output }) => output === null && kindOf(key) !== 'mortal');
  const writes = byKey(known);
  return [...reads, ...answeredOf(operations, 'remove')].flatMap((by) => {
    let from = reports.findLast(({ returnOrder }) => returnOrder < by.invokeOrder)?.output.version ?? '';
    for (const { version, writer } of writes.get(by.key) ?? [])
      if (writer !== undefined && writer.returnOrder < by.invokeOrder && version > from) from = version;
    let to: string | undefined;
    for (const { version, writer } of known)
      if (writer !== undefined && writer.invokeOrder > by.returnOrder && (to === undefined || version < to))
        to = version;
    return to === undefined ? [] : [{ by, from, to }];
  });
}
