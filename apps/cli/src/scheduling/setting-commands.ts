import { type Command, CommandError, printResult, withOperators } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { TextTable } from '../text-table.ts';

/** `scheduler settings`. */
export const settingList: Command<Readonly<Record<never, never>>> = (context) =>
  withOperators(context, async (operators) => {
    const settings = await operators.listSettings(context.interrupt);
    const table = new TextTable(context.terminal, ['setting', 'value', 'default', 'what it is for']);
    for (const { name, value, defaultValue, description } of settings) {
      table.push(name, value === defaultValue ? value : { text: value, style: 'green' }, defaultValue, description);
    }
    return printResult(context, { settings }, table.toString());
  });

/** Settings to change, each as `name=value`. */
export interface SettingArguments {
  readonly settings: readonly string[];
  /** Only tells the moves that the change would bring. */
  readonly dryRun?: boolean | undefined;
}

/** `scheduler set`. */
export const changeSettings: Command<SettingArguments> = (context, { settings, dryRun: isDryRun = false }) => {
  const labels = settings.map((text) => {
    const [key = '', ...value] = text.split('=');
    if (key === '' || value.length === 0) throw new CommandError(`${text}: expected name=value`, exitCode.usage);
    return { key, value: value.join('=') };
  });
  return withOperators(context, async (operators) => {
    const { moves, hasMore } = await operators.changeSettings(labels, isDryRun, context.interrupt);
    if (!isDryRun) return exitCode.ok;
    const more = hasMore ? `these and more` : `${moves.length}`;
    const text = moves.length === 0 ? 'nothing would move\n' : `${moves.join('\n')}\nchanges: ${more}\n`;
    return printResult(context, { moves, hasMore }, text);
  });
};
