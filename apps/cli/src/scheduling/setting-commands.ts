import { type Command, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { TextTable } from '../text-table.ts';

/** `scheduler settings`. */
export const settingList: Command<Readonly<Record<never, never>>> = (context) =>
  withConnection(context, async (connection) => {
    const { terminal, options, interrupt } = context;
    const settings = await (await connection.operators(interrupt)).listSettings(interrupt);
    if (options.json) {
      await terminal.write(`${JSON.stringify({ settings })}\n`);
      return exitCode.ok;
    }
    const table = new TextTable(terminal, ['setting', 'value', 'default', 'what it is for']);
    for (const { name, value, defaultValue, description } of settings) {
      table.push(name, value === defaultValue ? value : { text: value, style: 'green' }, defaultValue, description);
    }
    await terminal.write(table.toString());
    return exitCode.ok;
  });

/** Settings to change, each as `name=value`. */
export interface SettingArguments {
  readonly settings: readonly string[];
  /** Only tells the moves that the change would bring. */
  readonly isDryRun: boolean;
}

/** `scheduler set`. */
export const changeSettings: Command<SettingArguments> = (context, { settings, isDryRun }) => {
  const labels = settings.map((text) => {
    const [key = '', ...value] = text.split('=');
    if (key === '' || value.length === 0) throw new CommandError(`${text}: expected name=value`, exitCode.usage);
    return { key, value: value.join('=') };
  });
  return withConnection(context, async (connection) => {
    const { terminal, options, interrupt } = context;
    const operators = await connection.operators(interrupt);
    const { moves, hasMore } = await operators.changeSettings(labels, isDryRun, interrupt);
    if (!isDryRun) return exitCode.ok;
    const more = hasMore ? `these and more` : `${moves.length}`;
    const text = moves.length === 0 ? 'nothing would move\n' : `${moves.join('\n')}\nchanges: ${more}\n`;
    await terminal.write(options.json ? `${JSON.stringify({ moves, hasMore })}\n` : text);
    return exitCode.ok;
  });
};
