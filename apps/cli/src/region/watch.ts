import { repeat } from '@flotilla/runtime';
import type { CommandContext } from '../command-context.ts';

/** Pause between two looks. */
const watchIntervalMs = 1000;

/**
 * Writes what `render` says, once, or with `isWatching` again every second until the user interrupts. On a terminal each
 * look takes the place of the one before.
 */
export async function writeOnceOrWatch(
  context: CommandContext,
  isWatching: boolean,
  render: () => Promise<string | Iterable<string>>,
): Promise<void> {
  const { terminal, interrupt, runtime } = context;
  const clear = isWatching && terminal.isOutputTty ? terminal.erase('screen') : '';
  await repeat(runtime, { pauseMs: watchIntervalMs, signal: interrupt }, async () => {
    const rendered = await render();
    const pages = typeof rendered === 'string' ? [rendered] : rendered;
    // What is written together does not flicker; what is written once may be long, and begins to show at once.
    if (isWatching) await terminal.write(`${clear}${[...pages].join('')}`);
    else for (const page of pages) await terminal.write(page);
    return isWatching ? undefined : 'done';
  });
  interrupt.throwIfAborted();
}
