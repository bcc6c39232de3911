import type { Operation } from '@flotilla/test-harness';
import { answeredOf, callsOf, kindOf, type Sighting } from './collection-history.ts';
import { Conviction } from './conviction.ts';

/** A value that a key is known to have got at a version. */
export interface KnownWrite {
  readonly key: string;
  readonly value: string;
  readonly version: string;
  /** The operation that told the version. */
  readonly by: Operation;
  /** The operation that wrote the value, where the history tells which. */
  readonly writer: Operation | undefined;
}

/**
 * All writes whose version somebody has learned, whatever their own outcome. A version of one key of a batch holds for all its keys.
 *
 * @throws {Conviction} for a value that nobody wrote, that a failed write has left, or that has two versions.
 */
export function knownWrites(operations: readonly Operation[], sightings: readonly Sighting[]): KnownWrite[] {
  const nameOf = (key: string, value: string): string => (kindOf(key) === 'counter' ? `${key} ${value}` : value);
  const writers = new Map<string, Operation[]>();
  const told = new Map<string, Omit<KnownWrite, 'writer'>>();
  const tell = (key: string, value: string, version: string, by: Operation): void => {
    const earlier = told.get(nameOf(key, value));
    if (earlier === undefined) told.set(nameOf(key, value), { key, value, version, by });
    else if (earlier.version !== version)
      throw new Conviction(`the write of ${value} to ${key} has two versions`, earlier.by, by);
  };
  for (const write of [...callsOf(operations, 'write'), ...callsOf(operations, 'swap')]) {
    const { input, key, outcome, output } = write;
    if (outcome === 'fail' || (outcome === 'ok' && output === null)) continue;
    writers.set(input.value, [...(writers.get(input.value) ?? []), write]);
    if (output !== null) tell(key, input.value, output, write);
  }
  for (const increment of answeredOf(operations, 'increment'))
    writers.set(nameOf(increment.key, String(increment.output)), [increment]);
  for (const { by, entry, key } of sightings) {
    if (entry === null || entry.version === '') continue;
    if (kindOf(key) !== 'counter' && writers.get(entry.value)?.some((one) => one.key === key) !== true)
      throw new Conviction(`${key} has the value ${entry.value}, which no write can have given it`, by);
    tell(key, entry.value, entry.version, by);
  }
  return [...told].flatMap(
    ([name, known]): KnownWrite[] =>
      writers.get(name)?.map((writer) => ({ ...known, key: writer.key, writer })) ?? [{ ...known, writer: undefined }],
  );
}

/** Checks that a write which begins after another has ended has the greater version, whatever their keys. */
export function checkVersionOrder(known: readonly KnownWrite[]): number {
  let lastBegun: Operation | undefined;
  const ordered = [...known].sort((a, b) => (a.version < b.version ? -1 : a.version > b.version ? 1 : 0));
  for (const { writer } of ordered) {
    if (writer === undefined) continue;
    if (lastBegun !== undefined && writer.returnOrder < lastBegun.invokeOrder)
      throw new Conviction('a write that began after another had ended has no greater version', writer, lastBegun);
    if (writer.invokeOrder > (lastBegun?.invokeOrder ?? -1)) lastBegun = writer;
  }
  return known.length;
}
