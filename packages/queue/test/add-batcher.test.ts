import { SimulatedWorld } from '@flotilla/runtime';
import { TransactionError, WaitQueue } from '@flotilla/txn-client';
import { expect, test } from 'vitest';
import { AddBatcher, type WaitingJob } from '../src/add-batcher.ts';
import type { CheckedJob } from '../src/checked-job.ts';
import { limits } from '../src/queue-limits.ts';

/** Adds five jobs, each in a transaction of its own. The first transactions fail after these times, and the others succeed. */
function outcomesAfter(failuresMs: number[]): Promise<string[]> {
  let nowMs = 0;
  const addAll = async (): Promise<string[]> => {
    const ms = failuresMs.shift();
    if (ms === undefined) return ['added'];
    nowMs += ms;
    throw new TransactionError('outcomeUnknown', 'the answer was lost');
  };
  const runtime = new SimulatedWorld(1).createRuntime('program');
  const waits = new WaitQueue<WaitingJob>({ runtime });
  const batcher = new AddBatcher({ addAll, clock: { monotonicMs: () => nowMs }, timeoutMs: 1_000, waits });
  const add = () => batcher.add({} as CheckedJob, limits.maxBatchBytes).catch(({ code }: TransactionError) => code);
  return Promise.all(Array.from({ length: 5 }, add));
}

test.each([
  [[100], ['outcomeUnknown', 'added', 'added', 'added', 'added']],
  [[1_000], ['outcomeUnknown', 'unavailable', 'unavailable', 'unavailable', 'unavailable']],
  [
    [500, 500],
    ['outcomeUnknown', 'outcomeUnknown', 'unavailable', 'unavailable', 'unavailable'],
  ],
])(
  'waiting jobs fail only after a whole timeout without an answer: failures of %j ms',
  async (failuresMs, outcomes) => {
    expect(await outcomesAfter(failuresMs)).toEqual(outcomes);
  },
);
