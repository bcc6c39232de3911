import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { createSystemTimers } from '@flotilla/runtime';
import { maxInputBytes } from './mutation.ts';
import type { TargetName } from './target.ts';

/** One parser's run, which ends at whichever limit comes first. The same seed gives the same inputs. */
export interface FuzzPlan {
  readonly name: TargetName;
  readonly seed: number;
  readonly inputs: number;
  readonly seconds: number;
}

/** What the fuzzer's thread is given. */
export interface FuzzTask extends FuzzPlan {
  readonly directory: string;
  /** The number of the input under way, and its length. */
  readonly counters: Int32Array;
  readonly current: Uint8Array;
}

/** How a run has ended. */
export interface FuzzResult {
  readonly inputs: number;
  /** The number of different results and refusals. */
  readonly outcomes: number;
  readonly find?: { readonly input: Buffer; readonly error: Error };
}

const maxHeapMb = 256;
const hangsAfterMs = 60_000;

/** Fuzzes one parser until its first find. */
export async function fuzz(plan: FuzzPlan): Promise<FuzzResult> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-fuzz-'));
  const counters = new Int32Array(new SharedArrayBuffer(8));
  const current = new Uint8Array(new SharedArrayBuffer(maxInputBytes));
  const thread = new Worker(new URL('../../dist/fuzz/fuzz-thread.js', import.meta.url), {
    workerData: { ...plan, counters, current, directory } satisfies FuzzTask,
    resourceLimits: { maxOldGenerationSizeMb: maxHeapMb },
  });
  let seen = -1;
  const watchdog = createSystemTimers().every(hangsAfterMs, () => {
    if (counters[0] === seen) thread.emit('error', new Error(`the input took more than ${hangsAfterMs} ms`));
    seen = counters[0] ?? 0;
  });
  try {
    const outcomes = await new Promise<number>((resolve, reject) =>
      thread.once('message', resolve).on('error', reject),
    );
    return { inputs: counters[0] ?? 0, outcomes };
  } catch (error) {
    const input = Buffer.from(current.subarray(0, counters[1]));
    return { inputs: counters[0] ?? 0, outcomes: 0, find: { input, error: error as Error } };
  } finally {
    watchdog.cancel();
    await thread.terminate();
    await rm(directory, { recursive: true, force: true });
  }
}
