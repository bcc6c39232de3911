import { describeLostMajority, findLostMajority, type LostMajority } from '@flotilla/scheduler-client';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';

/** The failure of a command that needs the scheduler, which has no majority. */
export class LostMajorityError extends CommandError {
  readonly lost: LostMajority;

  constructor(lost: LostMajority) {
    const { todo, what } = describeLostMajority(lost);
    super(`${what.charAt(0).toLowerCase()}${what.slice(1)}`, exitCode.unavailable, { hint: todo });
    this.lost = lost;
  }
}

/** Runs `work` unless the scheduler has no majority, which shows much sooner than the timeouts of `work` do. @throws {LostMajorityError} */
export async function explainingLostMajority<T>(context: CommandContext, work: () => Promise<T>): Promise<T> {
  const check = async (): Promise<void> => {
    const lost = await findLostMajority(
      context.options.scheduler.split(','),
      await context.linked(),
      context.interrupt,
    );
    if (lost !== undefined && !context.interrupt.aborted) throw new LostMajorityError(lost);
  };
  await check();
  return work().catch(async (error: unknown) => {
    if (describeFailure(error).exitCode === exitCode.unavailable) await check();
    throw error;
  });
}
