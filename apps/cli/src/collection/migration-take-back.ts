import { TransactionError, takeBackStep } from '@flotilla/transaction';
import { type Command, CommandError, printOk, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

interface TakeBackArguments {
  readonly step: number;
  readonly name?: string | undefined;
  readonly force?: boolean | undefined;
}

/** `migration take-back STEP`. */
export const takeBack: Command<TakeBackArguments> = async (context, { force, name, step }) => {
  const options = { force, name, signal: context.interrupt, timeoutMs: context.options.timeoutMs };
  await withConnection(context, async (connection) => {
    await takeBackStep(await connection.transactions(), step, options).catch((cause: unknown) => {
      if (!(cause instanceof TransactionError) || cause.code !== 'conflict') throw cause;
      const hint = 'stop the processes that have the step, and then add --force';
      throw new CommandError(cause.message, exitCode.notDone, { cause, hint });
    });
  });
  return printOk(context);
};
