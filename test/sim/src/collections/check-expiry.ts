import type { Operation } from '@flotilla/test-harness';
import { byKey, callsOf, kindOf, type Sighting } from './collection-history.ts';
import { Conviction } from './conviction.ts';

/** Clocks count whole milliseconds, and a machine's wall clock is slewed against its monotonic one. */
const toleranceMs = 5;

/** Checks that no read returns a key after its expiry, that no key goes early, and that none comes back, whatever the clocks say. */
export function checkExpiry(operations: readonly Operation[], sightings: readonly Sighting[]): number {
  const writes = byKey(callsOf(operations, 'write'));
  const mortal = sightings.filter(({ key }) => kindOf(key) === 'mortal');
  for (const [key, seen] of byKey(mortal)) {
    const [write] = writes.get(key) ?? [];
    const found = seen.filter(({ by, entry }) => entry !== null && by.op !== 'watch');
    for (const { by, entry } of found) {
      const leftMs = entry?.leftMs ?? 0;
      if (leftMs < 0) throw new Conviction(`${key} was returned ${-leftMs} ms after its expiry`, by);
      if (
        write?.input.ttlMs !== undefined &&
        msOf(by.invokedAtNs - write.returnedAtNs) > write.input.ttlMs + toleranceMs
      )
        throw new Conviction(`${key} was returned after its time to live`, write, by);
    }
    for (const { by, entry } of seen) {
      if (entry !== null || write === undefined) continue;
      // Before its write has succeeded, a key may not be there yet.
      if (by.op !== 'watch' && (write.outcome !== 'ok' || by.invokeOrder < write.returnOrder)) continue;
      if (msOf(by.returnedAtNs - write.invokedAtNs) < (write.input.ttlMs ?? 0) - toleranceMs)
        throw new Conviction(`${key} was gone before its time`, write, by);
      const later = found.find((one) => one.by.invokeOrder > by.returnOrder);
      if (later !== undefined) throw new Conviction(`${key} came back after it had expired`, by, later.by);
    }
  }
  return mortal.length;
}

function msOf(ns: number): number {
  return ns / 1_000_000;
}
