import { Deadline } from '@flotilla/runtime';
import { describeLostMajority, findLostMajority, type LostMajority } from '@flotilla/scheduler-client';
import type { ClusterConnection } from '../cluster-connection.ts';
import { type CommandContext, CommandError, noSchedulerError, withConnection } from '../command-context.ts';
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

/**
 * Runs `work` unless the scheduler has no majority, which shows much sooner than the timeouts of `work` do. That look and connecting share
 * one `--timeout-ms`. `work` gets a context that connects within the rest, and the deadline for whatever else has to end by then.
 *
 * @throws {LostMajorityError}
 */
export async function explainingLostMajority<T>(
  context: CommandContext,
  work: (context: CommandContext, deadline: Deadline) => Promise<T>,
): Promise<T> {
  const { interrupt, options } = context;
  // This may ask for a password, which has no time limit.
  const runtime = await context.linked();
  const begin = () =>
    new Deadline(
      runtime,
      { signal: interrupt, timeoutMs: options.timeoutMs },
      { timeout: () => noSchedulerError(options) },
    );
  const check = async ({ signal }: Deadline): Promise<void> => {
    const lost = await findLostMajority(options.scheduler.split(','), runtime, signal);
    if (lost !== undefined && !interrupt.aborted) throw new LostMajorityError(lost);
  };
  using deadline = begin();
  await check(deadline);
  const connect = () =>
    context.connect(deadline.signal).catch((error: unknown) => {
      throw deadline.endedBy === 'timeout' ? deadline.ended : error;
    });
  try {
    return await work({ ...context, connect }, deadline);
  } catch (error) {
    if (error === deadline.ended || describeFailure(error).exitCode !== exitCode.unavailable) throw error;
    // Work that is not bound to the deadline, such as a backup, may fail long after it.
    using again = deadline.ended === undefined ? undefined : begin();
    await check(again ?? deadline);
    throw error;
  }
}

/** Asks a cluster about itself within one `--timeout-ms` altogether. `ask` has to end by the deadline. @throws {LostMajorityError} */
export function askInTime<T>(
  context: CommandContext,
  ask: (connection: ClusterConnection, deadline: Deadline) => Promise<T>,
): Promise<T> {
  return explainingLostMajority(context, (timed, deadline) =>
    withConnection(timed, (connection) =>
      ask(connection, deadline).catch((error: unknown) => {
        throw deadline.endedBy === 'timeout' ? deadline.ended : error;
      }),
    ),
  );
}
