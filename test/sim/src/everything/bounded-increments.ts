// Increments with `min` and `max`. A refusal is judged as a read of the counter, beside a write that must never be committed.
import type { BoundsError, TransactionCollection } from '@flotilla/transaction';
import type { Caller } from './caller.ts';
import { allowsSum, type Bounds, type Run } from './history.ts';
import type { Place } from './query.ts';

/** Adds a number that no other increment adds, by a call of its own or in a transaction. */
export function incrementWithinBounds(caller: Caller, key: string): Promise<unknown> {
  const { boundsRandom, client, scene } = caller;
  const place: Place = `counters/${key}`;
  const by = scene.nextId();
  const bounds = drawBounds(caller, place, by);
  const write = { type: 'increment', place, by, bounds } as const;
  const add = async (target: Pick<TransactionCollection<number>, 'increment'>, beginRun: () => Run): Promise<void> => {
    const { writes } = beginRun();
    writes.push(write);
    try {
      writes[0] = { ...write, sum: await target.increment(key, by, bounds) };
    } catch (error) {
      const { code, message, value } = error as BoundsError;
      if (code !== 'outOfBounds') throw error;
      if (allowsSum(value + by, bounds))
        scene.history.complaints.push(`a sum within its bounds was refused: ${message}`);
      // Counters only rise, so 0 stands for an absent one.
      beginRun().read({ type: 'keys', places: [place] }, value === 0 ? [] : [{ place, value }]);
    }
  };
  const counters = client.database.collection<number>('counters');
  const intent = { kind: 'bounded increment', footprint: [place] };
  if (boundsRandom.fraction() < 0.1) {
    return caller.call({ ...intent, takesLocks: true }, (beginRun) =>
      caller.transact((tx) => add(tx.in(counters), beginRun)),
    );
  }
  return caller.call({ ...intent, view: { type: 'key' } }, (beginRun) => add(counters, beginRun));
}

/** The bounds lie a few steps above the greatest acknowledged sum, so that the outcome depends on the increments beside this one. */
function drawBounds({ boundsRandom: random, scene }: Caller, place: Place, by: number): Bounds {
  const known = scene.history.calls
    .flatMap(({ outcome, runs }) => (outcome === 'ok' ? (runs.at(-1)?.writes ?? []) : []))
    .reduce(
      (most, write) => (write.type === 'increment' && write.place === place ? Math.max(most, write.sum ?? 0) : most),
      0,
    );
  const min = known + by * random.integer(0, 3);
  const max = min + by * random.integer(0, 5);
  const lot = random.fraction();
  return { min: lot < 0.5 ? min : undefined, max: lot > 0.25 ? max : undefined };
}
