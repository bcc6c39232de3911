import { type Runtime, repeat } from '@flotilla/runtime';
import type { CleanupStack } from './cleanup-stack.ts';

/** Work that a node repeats for as long as it runs. */
export interface BackgroundTask {
  /** Names the task among the things that the node closes. */
  readonly name: string;
  /** The warning for a round that fails. The next round runs all the same. */
  readonly warning: string;
  /** The pause between two rounds. */
  readonly pauseMs: number;
  /** One round. The signal aborts when the node closes. */
  run(signal: AbortSignal): Promise<void>;
}

/** Runs a task now and after each pause. Closing the node waits for the round that is under way. */
export function repeatUntilClosed(task: BackgroundTask, cleanup: CleanupStack, { logger, timers }: Runtime): void {
  const closing = new AbortController();
  const { signal } = closing;
  const repeating = repeat({ timers }, { pauseMs: task.pauseMs, signal }, () =>
    task.run(signal).catch((error: unknown) => {
      if (!signal.aborted) logger.warn(task.warning, { error });
    }),
  );
  cleanup.push(task.name, async () => {
    closing.abort(new Error('the node is closing'));
    await repeating;
  });
}
