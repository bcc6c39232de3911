import { flotillapb } from '@flotilla/protocol';
import { type Command, type CommandContext, printResult, withOperators } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { userKeys, withUserKeys } from '../key-range-text.ts';
import { grouped } from '../load/progress.ts';
import { bytesFromArgument, type EncodingOptions, encodingOf } from '../text-argument.ts';
import { type Cell, TextTable } from '../text-table.ts';

/** Which scheduler a command is about. */
export interface NamedScheduler {
  readonly type: string;
  readonly store?: number | undefined;
}

const { AddScheduler, RemoveScheduler, PauseScheduler, ResumeScheduler } = flotillapb.SchedulerChange;
const changes = { add: AddScheduler, remove: RemoveScheduler, pause: PauseScheduler, resume: ResumeScheduler } as const;

/** The scheduler to change, with its range if it has one. */
export interface SchedulerArguments extends NamedScheduler, EncodingOptions {
  readonly start?: string | undefined;
  readonly end?: string | undefined;
}

/** `scheduler list`. */
export const schedulerList: Command<Readonly<Record<never, never>>> = (context) =>
  withOperators(context, async (operators) => {
    const schedulers = await operators.listSchedulers(context.interrupt);
    return printResult(context, { schedulers }, renderSchedulers(schedulers, context));
  });

/** `scheduler add`, `remove`, `pause` and `resume`. */
export function changeScheduler(change: keyof typeof changes): Command<SchedulerArguments> {
  return (context, args) => {
    const { type, store = 0, start, end } = args;
    const encoding = encodingOf(args);
    const range = {
      startKey: userKeys.inner(bytesFromArgument('--start', start ?? '', encoding)),
      endKey: end === undefined ? new Uint8Array(0) : userKeys.inner(bytesFromArgument('--end', end, encoding)),
    };
    const request = { change: changes[change], type, storeId: store, ...(type === 'scatter-range' ? range : {}) };
    return withOperators(context, async (operators) => {
      await operators.changeScheduler(request, context.interrupt);
      return exitCode.ok;
    });
  };
}

/** `scheduler explain`. */
export const explainScheduler: Command<NamedScheduler> = (context, { type, store }) =>
  explain(context, { scheduler: store === undefined ? type : `${type} ${store}` });

/** `region explain`. */
export const explainRegion: Command<{ readonly region: number }> = (context, { region }) =>
  explain(context, { regionId: region });

function explain(context: CommandContext, about: { regionId: number } | { scheduler: string }): Promise<number> {
  return withOperators(context, async (operators) => {
    const { history, considerations } = await operators.explain(about, context.interrupt);
    return printResult(context, { history, considerations }, renderExplanation(history, considerations, context));
  });
}

function renderSchedulers(schedulers: readonly flotillapb.SchedulerInfo[], { terminal }: CommandContext): string {
  const table = new TextTable(terminal, ['scheduler', 'state', 'runs', 'last run', 'last change']);
  for (const { name, isPaused, runCount, idleMs, results } of schedulers) {
    const state: Cell = isPaused ? { text: 'paused', style: 'red' } : { text: 'active', style: 'green' };
    const lastRun = runCount === 0 ? 'never' : `${grouped(Math.round(idleMs / 1000))} s ago`;
    table.push(name, state, grouped(runCount), lastRun, results.at(-1) ?? '');
  }
  return table.toString();
}

function renderExplanation(
  history: readonly string[],
  considerations: readonly flotillapb.Consideration[],
  { terminal }: CommandContext,
): string {
  const title = (text: string): string => terminal.style('output', 'bold', text);
  const lines = [title('lately'), ...indented(history.length === 0 ? ['nothing'] : history)];
  for (const { by, decision, notes } of considerations) {
    lines.push(title(by), ...indented([decision === '' ? 'nothing to do' : `now: ${decision}`, ...notes]));
  }
  return `${lines.join('\n')}\n`;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${withUserKeys(line)}`);
}
