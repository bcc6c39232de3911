import type { CommandContext } from '../command-context.ts';
import { ProgressDisplay } from '../load/progress-display.ts';

/** Reports how much of one step is done. */
export type OnProgress = (doneBytes: number, totalBytes: number | undefined) => void;

/** Runs one step of a check with a progress bar of its own. */
export async function withProgress<T>(
  { interrupt, runtime, terminal }: CommandContext,
  activity: string,
  work: (onProgress: OnProgress) => Promise<T>,
): Promise<T> {
  interrupt.throwIfAborted();
  let done: { readonly bytes: number; readonly totalBytes: number | undefined } = { bytes: 0, totalBytes: undefined };
  const sample = () => ({ activity, records: 0, skipped: 0, waiting: 0, ...done, atMs: runtime.clock.monotonicMs() });
  const display = new ProgressDisplay(terminal, runtime.timers, sample);
  try {
    return await work((bytes, totalBytes) => {
      done = { bytes, totalBytes };
    });
  } finally {
    display.close();
  }
}
