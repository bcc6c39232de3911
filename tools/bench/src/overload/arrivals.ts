import { setTimeout as sleep } from 'node:timers/promises';
import type { FloodPlan, FloodResult } from '../cluster/message.ts';
import type { PutOutcome } from './target.ts';

/** A call that takes longer has not recovered from a flood. */
const slowMs = 1_000;
/** One call in so many is timed for the median. */
const sampleEvery = 16;

/** Callers that each wait for their answer. Returns the calls that were done. */
export async function runCallers(call: () => Promise<PutOutcome>, callers: number, seconds: number): Promise<number> {
  const endMs = performance.now() + 1_000 * seconds;
  let done = 0;
  const run = async (): Promise<void> => {
    while (performance.now() < endMs) if ((await call()) === 'done') done += 1;
  };
  await Promise.all(Array.from({ length: callers }, run));
  return done;
}

/** Makes calls at a fixed rate whatever becomes of earlier ones, then at the calm rate, and waits for all. Times count from when a call was due. */
export async function runFlood(call: () => Promise<PutOutcome>, plan: FloodPlan): Promise<FloodResult> {
  const { calmRate, calmSeconds, rate, seconds } = plan;
  const startMs = performance.now();
  const floodMs = 1_000 * seconds;
  const nowMs = (): number => performance.now() - startMs;
  const result = { offered: 0, done: 0, refused: 0, unknown: 0, recoveryMs: 0, doneMs: [] as number[] };
  let open = 0;
  const make = async (dueMs: number): Promise<void> => {
    open += 1;
    const outcome = await call();
    const endMs = nowMs();
    open -= 1;
    if (outcome !== 'done') result[outcome] += 1;
    else if (endMs >= floodMs / 2 && endMs < floodMs && result.done++ % sampleEvery === 0)
      result.doneMs.push(endMs - dueMs);
    if (outcome !== 'done' || endMs - dueMs > slowMs) result.recoveryMs = Math.max(result.recoveryMs, dueMs - floodMs);
  };
  const offer = async (perSecond: number, fromMs: number, toMs: number): Promise<number> => {
    let made = 0;
    for (; nowMs() < toMs; await sleep(2)) {
      // A server reads a bounded number of requests from its sockets in one turn.
      const due = Math.min((perSecond * (nowMs() - fromMs)) / 1_000, made + Math.max(1_000, perSecond / 10));
      for (; made < due; made += 1) void make(fromMs + (1_000 * made) / perSecond);
    }
    return made;
  };
  result.offered = await offer(rate, 0, floodMs);
  await offer(calmRate, floodMs, floodMs + 1_000 * calmSeconds);
  while (open > 0) await sleep(20);
  return result;
}
