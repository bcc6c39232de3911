import { checkRegister, type Operation, type Verdict } from '@flotilla/test-harness';
import { checkCounters } from './check-counters.ts';
import { checkExpiry } from './check-expiry.ts';
import { checkWatches } from './check-watches.ts';
import { answeredOf, callsOf, kindOf, sightingsOf } from './collection-history.ts';
import { verdictBy } from './conviction.ts';
import { checkVersionOrder, type KnownWrite, knownWrites } from './known-versions.ts';

/** Runs all checks on what a `CollectionWorkload` has recorded. */
export function judgeCollection(operations: readonly Operation[]): Verdict[] {
  const sightings = sightingsOf(operations);
  let known: KnownWrite[] = [];
  return [
    { ...checkRegister(registerCallsOf(operations)), checker: 'collection registers' },
    verdictBy('collection counters', () => checkCounters(operations, sightings)),
    verdictBy('collection expiry', () => checkExpiry(operations, sightings)),
    verdictBy('collection versions', () => {
      known = knownWrites(operations, sightings);
      return checkVersionOrder(known);
    }),
    verdictBy('collection watches', () => checkWatches(operations, known)),
  ];
}

/** The calls on registers as `checkRegister` takes them. A scan reads each register that it has found. */
function registerCallsOf(operations: readonly Operation[]): Operation[] {
  const calls: Operation[] = [
    ...answeredOf(operations, 'read').map((one) => ({ ...one, op: 'get', output: one.output?.value ?? null })),
    ...answeredOf(operations, 'scan').flatMap((one) =>
      Object.entries(one.output.entries).map(([key, { value }]) => ({ ...one, op: 'get', key, output: value })),
    ),
    ...callsOf(operations, 'write').map((one) => ({ ...one, op: 'put', input: one.input.value, output: null })),
    ...callsOf(operations, 'remove').map((one) => ({ ...one, op: 'delete' })),
    ...callsOf(operations, 'swap').map((one) => ({
      ...one,
      op: 'cas',
      input: [one.input.expected, one.input.value],
      output: one.outcome === 'ok' ? one.output !== null : null,
    })),
  ];
  return calls.filter(({ key }) => kindOf(key) === 'register').sort((a, b) => a.invokeOrder - b.invokeOrder);
}
