import type { TextOptions } from '../collection/entry-meaning.ts';
import { entryTexts } from '../collection/entry-texts.ts';
import { type Command, type CommandContext, CommandError, printOk, printResult } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';
import { counted } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';
import { bytesFromArgument, encodingOf, keyFromArgument } from '../text-argument.ts';
import { withKeysToWrite } from '../with-keys.ts';

/** Arguments of `delete`: one of a key, a prefix and `all`. */
export interface DeleteArguments extends TextOptions {
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  readonly all?: boolean | undefined;
}

/** `delete KEY` removes a pair, and `delete --prefix P` or `delete --all` many. Removing what is not there succeeds too. */
export const deleteKeys: Command<DeleteArguments> = async (context, args) => {
  const { all, key, prefix } = args;
  const given = [key, prefix, all].filter((argument) => argument !== undefined).length;
  if (given === 0) throw new CommandError('say what to delete: a KEY, --prefix or --all', exitCode.usage);
  if (given > 1) throw new CommandError('KEY, --prefix and --all exclude each other', exitCode.usage);
  const encoding = encodingOf(args);
  if (key !== undefined) return deleteKey(context, args, keyFromArgument(key, args));
  const start = bytesFromArgument('--prefix', prefix ?? '', encoding);
  if (start.length === 0 && all !== true) {
    throw new CommandError('--prefix is empty, and would match every key', exitCode.usage, {
      hint:
        args.in === undefined
          ? '`flotilla delete --all` deletes every raw key'
          : '--all with --in deletes every key of the collection',
    });
  }
  return deletePrefix(context, args, start);
};

async function deleteKey(context: CommandContext, args: TextOptions, given: Uint8Array): Promise<number> {
  await withKeysToWrite(context, args, async (keys) => {
    const key = await (await entryTexts(context, args, keys)).key(given, 'delete');
    await keys.delete(key, context.interrupt);
  });
  return printOk(context);
}

async function deletePrefix(context: CommandContext, args: TextOptions, prefix: Uint8Array): Promise<number> {
  const { interrupt } = context;
  let deleted = 0;
  const onProgress = (count: number): void => {
    deleted = count;
  };
  await withKeysToWrite(context, args, async (keys) => {
    const range = await (await entryTexts(context, args, keys)).prefix(prefix, 'delete');
    using display = new ProgressDisplay(context, () => ({ records: deleted }));
    try {
      await keys.deleteRange(range, onProgress, interrupt);
    } catch (cause) {
      const hint = 'run the same command again to delete the rest';
      if (interrupt.aborted) display.note(`interrupted after deleting ${counted(deleted, 'key')}; ${hint}`);
      const { exitCode: code, message } = describeFailure(cause);
      if (deleted === 0 && code !== exitCode.outcomeUnknown) throw cause;
      throw new CommandError(`stopped after deleting ${counted(deleted, 'key')}: ${message}`, code, { cause, hint });
    }
  });
  return printResult(context, { ok: true, deleted }, `deleted ${counted(deleted, 'key')}\n`);
}
