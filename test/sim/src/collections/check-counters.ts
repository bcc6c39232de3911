import type { Operation } from '@flotilla/test-harness';
import { byKey, type Call, callsOf, counterBase, kindOf, type Sighting } from './collection-history.ts';
import { Conviction } from './conviction.ts';

/**
 * Checks that counters are exact and linearizable. A counter's value tells which increments it holds, so that one of unknown outcome
 * cannot hide another that was lost or applied twice.
 */
export function checkCounters(operations: readonly Operation[], sightings: readonly Sighting[]): number {
  const increments = byKey(callsOf(operations, 'increment'));
  const counted = sightings.filter(({ key }) => kindOf(key) === 'counter');
  for (const [key, seen] of byKey(counted)) {
    const own = increments.get(key) ?? [];
    for (const sighting of seen) checkValue(sighting, own);
    for (const one of seen) for (const other of seen) checkOrder(one, other, own);
  }
  return counted.length;
}

function numberOf({ entry }: Sighting): number {
  return Number(entry?.value ?? 0);
}

function timesIn(sighting: Sighting, { input }: Call<'increment'>): number {
  return Math.floor(numberOf(sighting) / input) % counterBase;
}

function checkValue(sighting: Sighting, increments: readonly Call<'increment'>[]): void {
  const { by, key } = sighting;
  const convict = (what: string, ...others: Operation[]) =>
    new Conviction(`the counter ${key} is ${numberOf(sighting)}, which ${what}`, by, ...others);
  let sum = 0;
  for (const increment of increments) {
    const times = timesIn(sighting, increment);
    sum += times * increment.input;
    if (times > 1) throw convict(`holds an increment ${times} times`, increment);
    if (times === 1 && (increment.outcome === 'fail' || increment.invokeOrder > by.returnOrder))
      throw convict('holds an increment that failed or had not begun', increment);
    if (times === 0 && increment === by) throw convict('lacks the increment that answered so');
  }
  if (sum !== numberOf(sighting)) throw convict('is no sum of its increments');
}

function checkOrder(one: Sighting, other: Sighting, increments: readonly Call<'increment'>[]): void {
  const convict = (what: string) => new Conviction(`the counter ${one.key} ${what}`, one.by, other.by);
  if (numberOf(one) === numberOf(other)) {
    if (one !== other && one.by.op === 'increment' && other.by.op === 'increment')
      throw convict('gave two increments the same number');
  } else if (numberOf(one) < numberOf(other)) {
    if (increments.some((increment) => timesIn(one, increment) > timesIn(other, increment)))
      throw convict('has had two values of which each lacks an increment of the other');
    // A watch may lag.
    if (one.by.op !== 'watch' && other.by.returnOrder < one.by.invokeOrder) throw convict('has gone back');
  }
}
