import { repeat } from '@flotilla/runtime';
import type { LoadOrder, LoadView } from '@flotilla/transaction';
import { type Command, type CommandContext, printResult, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';
import { topText } from './top-text.ts';

/** The options of `flotilla top`. */
export interface TopArguments {
  readonly once?: boolean | undefined;
  readonly seconds: number;
  readonly sort: LoadOrder;
  readonly limit?: number | undefined;
}

const pauseMs = 1_000;
const usualLimit = 10;
/** More rows than any screen has. */
const liveLimit = 200;

/** Shows who causes the load: again and again on a terminal, and once anywhere else. */
export const top: Command<TopArguments> = (context, { limit, once, seconds, sort: order }) =>
  withConnection(context, async (connection) => {
    const { interrupt: signal, options, terminal } = context;
    const isLive = once !== true && !options.json && terminal.isOutputTty;
    const read = (rows: number) => connection.load({ seconds, order, limit: rows, signal });
    if (isLive) return showLive(context, () => read(limit ?? liveLimit));
    const rows = limit ?? usualLimit;
    const { view, isCut } = cutTo(rows, await read(rows + 1));
    const columns = terminal.isOutputTty ? terminal.columns : Number.POSITIVE_INFINITY;
    const notice = isCut ? `Each table ends at row ${rows}; --limit shows more` : undefined;
    await printResult(context, view, topText(terminal, view, { columns, rows: Number.POSITIVE_INFINITY }, notice));
    return view.stores === 0 ? exitCode.unavailable : exitCode.ok;
  });

/** The first rows of each table, and whether any table had more. */
function cutTo(rows: number, whole: LoadView): { view: LoadView; isCut: boolean } {
  const { clients, collections, keys, slowCalls } = whole;
  return {
    view: {
      ...whole,
      collections: collections.slice(0, rows),
      clients: clients.slice(0, rows),
      keys: keys.slice(0, rows),
      slowCalls: slowCalls.slice(0, rows),
    },
    isCut: [clients, collections, keys, slowCalls].some(({ length }) => length > rows),
  };
}

/** Draws until Ctrl-C. It changes no mode of the terminal, so there is nothing to restore however the process ends. */
async function showLive(context: CommandContext, read: () => Promise<LoadView>): Promise<number> {
  const { interrupt, runtime, terminal } = context;
  let view = await read();
  let failure: string | undefined;
  const draw = (): Promise<void> => {
    // The last row stays empty for the cursor.
    const screen = { columns: terminal.columns, rows: terminal.rows - 1 };
    return terminal.write(`${terminal.erase('screen')}${topText(terminal, view, screen, failure)}`);
  };
  // A write that fails does so again in the loop.
  const stopRedrawing = terminal.onResize(() => void draw().catch(() => {}));
  try {
    let isFirst = true;
    await repeat(runtime, { pauseMs, signal: interrupt }, async () => {
      try {
        if (!isFirst) view = await read();
        failure = undefined;
      } catch (error) {
        const described = describeFailure(error);
        if (interrupt.aborted || described.exitCode !== exitCode.unavailable) throw error;
        failure = `These figures are old: ${described.message}`;
      }
      isFirst = false;
      await draw();
      return undefined;
    });
  } finally {
    stopRedrawing();
  }
  return exitCode.interrupted;
}
