import type { ConfigCenter, ConfigChange, ConfigValue, ConfigVersion, CoordinationError } from '@flotilla/coordination';
import { untilAborted, utf8TextOf } from '@flotilla/runtime';
import { type Command, type CommandContext, CommandError, jsonText, printResult } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { withCoordinator } from './with-coordinator.ts';

/** Which value, and for writes whose. */
export interface ConfigKeyArguments {
  readonly key: string;
}

/** Arguments of the commands that write configuration. */
export interface ConfigWriteArguments extends ConfigKeyArguments {
  readonly ifVersion?: bigint | undefined;
  readonly author?: string | undefined;
  readonly comment?: string | undefined;
}

/** `config get KEY`: prints the value as it is stored, or with `--at` that of an earlier version. */
export const configGet: Command<ConfigKeyArguments & { readonly at?: bigint | undefined }> = (context, { key, at }) =>
  withCoordinator(context, async (coordinator) => {
    const { terminal, interrupt: signal } = context;
    const center = coordinator.configCenter();
    const found =
      at === undefined ? await center.get(key, { signal }) : await center.getHistoryVersion(key, at, { signal });
    if (found?.value === undefined) return notFound(context);
    return printResult(context, found, terminal.isOutputTty ? `${found.value}\n` : found.value);
  });

/** `config set KEY VALUE`: sets a value and prints its version. */
export const configSet: Command<ConfigWriteArguments & { readonly value: string }> = async (context, args) => {
  const value = args.value === '-' ? await untilAborted(readInput(context), context.interrupt) : args.value;
  return withCoordinator(context, async (coordinator) => {
    const center = coordinator.configCenter();
    return tellVersion(context, await center.set(args.key, value, await setOptions(context, center, args)));
  });
};

/** `config delete KEY`: deletes a value; its history stays. */
export const configDelete: Command<ConfigWriteArguments> = (context, { key, ifVersion: version, author, comment }) =>
  withCoordinator(context, async (coordinator) => {
    const options = { ...(version !== undefined && { version }), author, comment, signal: context.interrupt };
    const existed = await coordinator.configCenter().delete(key, options);
    return existed ? exitCode.ok : notFound(context);
  });

/** `config list [PREFIX]`: the keys that begin with a prefix, with their versions and values. */
export const configList: Command<{ readonly prefix: string }> = (context, { prefix }) =>
  withCoordinator(context, async (coordinator) => {
    const { values } = await coordinator.configCenter().list(prefix, { signal: context.interrupt });
    for (const found of values) {
      const line = context.options.json ? jsonText(found) : tsv(found.key, String(found.version), textOf(found));
      await context.terminal.write(`${line}\n`);
    }
    return exitCode.ok;
  });

/** `config history KEY`: the latest versions, the oldest first; of a deleted key too. */
export const configHistory: Command<ConfigKeyArguments & { readonly limit: number }> = (context, { key, limit }) =>
  withCoordinator(context, async (coordinator) => {
    const versions = await coordinator.configCenter().getHistory(key, limit, { signal: context.interrupt });
    if (versions.length === 0) return notFound(context);
    if (context.options.json) {
      for (const version of versions) await context.terminal.write(`${jsonText(version)}\n`);
    } else await context.terminal.write(await historyTable(context, versions));
    return exitCode.ok;
  });

/** `config rollback KEY VERSION`: sets the value of an earlier version again. */
export const configRollback: Command<ConfigWriteArguments & { readonly version: bigint }> = (context, args) =>
  withCoordinator(context, async (coordinator) => {
    const center = coordinator.configCenter();
    return tellVersion(context, await center.rollback(args.key, args.version, await setOptions(context, center, args)));
  });

/** `config diff KEY FROM TO` prints the differences between two versions. */
export const configDiff: Command<ConfigKeyArguments & { readonly from: bigint; readonly to: bigint }> = (
  context,
  { key, from, to },
) =>
  withCoordinator(context, async (coordinator) => {
    const { terminal, interrupt: signal } = context;
    const { lines, json: fields } = await coordinator.configCenter().diff(key, from, to, { signal });
    const marks = { same: ' ', removed: '-', added: '+' } as const;
    const styles = { same: 'reset', removed: 'red', added: 'green' } as const;
    const shown = lines.map(({ type, line }) => `${terminal.style('output', styles[type], `${marks[type]}${line}`)}\n`);
    return printResult(context, { key, from, to, lines, fields: fields ?? null }, shown.join(''));
  });

/** Which changes to show. */
export interface ConfigWatchArguments extends ConfigKeyArguments {
  readonly prefix?: boolean | undefined;
  readonly initial?: boolean | undefined;
  readonly from?: bigint | undefined;
}

/** `config watch KEY`: each change in a line, until Ctrl-C. */
export const configWatch: Command<ConfigWatchArguments> = (context, { key, prefix, initial, from }) =>
  withCoordinator(context, async (coordinator) => {
    const { terminal, interrupt: signal } = context;
    const center = coordinator.configCenter();
    const options = { signal, initial, fromVersion: from };
    await using changes = prefix === true ? center.watchPrefix(key, options) : center.watch(key, options);
    await changes.ready();
    if (terminal.isErrorTty) terminal.writeError(`${terminal.style('error', 'dim', 'watching; Ctrl-C ends it')}\n`);
    for await (const change of changes) await terminal.write(changeLines(change, context.options.json));
    signal.throwIfAborted();
    return exitCode.ok;
  });

/** The commands take no metadata, and the history holds none. So a write keeps those of the value that it replaces. */
async function setOptions({ interrupt: signal }: CommandContext, center: ConfigCenter, args: ConfigWriteArguments) {
  const { key, ifVersion: version, author, comment } = args;
  const present = await center.get(key, { signal }).catch((error: CoordinationError) => {
    // The write refuses an encrypted value too, and says what to do about it.
    if (error.code === 'validation') return undefined;
    throw error;
  });
  return { ...(version !== undefined && { version }), author, comment, metadata: present?.metadata, signal };
}

function changeLines(change: ConfigChange, asJson: boolean): string {
  if (asJson) return `${jsonText(change)}\n`;
  const { type, version } = change;
  if (type !== 'reset') {
    const text = change.unreadable === undefined ? (change.newValue ?? '') : encryptedMark;
    return `${tsv(type, change.key, String(version), text)}\n`;
  }
  const values = change.values.map((found) => tsv('value', found.key, String(found.version), textOf(found)));
  return `${[tsv(type, '', String(version), ''), ...values].join('\n')}\n`;
}

async function historyTable({ terminal }: CommandContext, versions: readonly ConfigVersion[]): Promise<string> {
  const [{ TextTable }, { shortened }] = await Promise.all([import('../text-table.ts'), import('../text-width.ts')]);
  const names = ['version', 'type', 'time', 'author', 'comment', 'value'];
  const table = new TextTable(terminal, names, { freeText: ['author', 'comment', 'value'] });
  for (const found of versions) {
    const { version, type, createTime, author, comment } = found;
    const shown = shortened(textOf(found).replaceAll(/\s+/g, ' '), shownColumns);
    table.push(String(version), type, createTime.toISOString(), author ?? '', comment ?? '', shown);
  }
  return table.toString();
}

/** Stands for a value that only a program with its `encryptionKeys` can read. */
const encryptedMark = '(encrypted)';

function textOf(found: ConfigValue | ConfigVersion): string {
  return found.unreadable === undefined ? (found.value ?? '') : encryptedMark;
}

/** Enough of a value to know it by. */
const shownColumns = 60;

function tellVersion(context: CommandContext, written: ConfigValue): Promise<number> {
  return printResult(context, written, `${written.version}\n`);
}

function notFound({ terminal }: CommandContext): number {
  if (terminal.isErrorTty) terminal.writeError(`${terminal.style('error', 'dim', 'not found')}\n`);
  return exitCode.notFound;
}

async function readInput({ terminal }: CommandContext): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of terminal.input) chunks.push(chunk);
  const text = utf8TextOf(Buffer.concat(chunks));
  if (text === undefined) throw new CommandError('VALUE is not UTF-8', exitCode.badData);
  return text;
}

function tsv(...fields: readonly string[]): string {
  return fields.map((field) => Buffer.from(escapeTsvField(Buffer.from(field))).toString('utf8')).join('\t');
}
