import type { CommandContext } from '../command-context.ts';
import { ProgressDisplay } from '../load/progress-display.ts';

/** Reports how much of one step is done. */
export type OnProgress = (doneBytes: number, totalBytes: number | undefined) => void;

/** Runs one step of a check with a progress bar of its own. */
export async function withProgress<T>(
  context: CommandContext,
  activity: string,
  work: (onProgress: OnProgress) => Promise<T>,
): Promise<T> {
  context.interrupt.throwIfAborted();
  let done = {};
  using _display = new ProgressDisplay(context, () => ({ activity, ...done }));
  return await work((bytes, totalBytes) => {
    done = { bytes, totalBytes };
  });
}
