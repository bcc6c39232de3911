import { judgeTolerance } from '@flotilla/scheduler-client';
import type { ClusterConnection } from '../cluster-connection.ts';
import { explainingLostMajority } from '../command/lost-majority.ts';
import { askCluster } from '../command/tolerance-report.ts';
import { type Command, type CommandContext, CommandError, printResult, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';
import { counted } from '../load/progress.ts';

/** Whose nodes are to be stopped. */
export interface SafeToStopArguments {
  readonly stores: readonly number[];
  readonly wait?: boolean | undefined;
}

/** `toleratesThen` is the number of further nodes that could be lost. */
type Verdict =
  | { readonly isSafe: true; readonly toleratesThen: number }
  | { readonly isSafe: false; readonly reason: string };

const pollIntervalMs = 500;

/** `store safe-to-stop`: ends with 0 only if every region and the scheduler keep a majority without these nodes. It stops nothing. */
export const safeToStop: Command<SafeToStopArguments> = async (context, { stores, wait }) => {
  const ids = [...new Set(stores)];
  const names = `${ids.length === 1 ? 'store' : 'stores'} ${ids.join(', ')}`;
  const verdict =
    wait === true
      ? await waitUntilSafe(context, ids, names)
      : await explainingLostMajority(context, () => withConnection(context, (cluster) => judge(context, cluster, ids)));
  if (verdict.isSafe) {
    const { toleratesThen } = verdict;
    const then = toleratesThen === 0 ? 'no further loss' : `the loss of ${counted(toleratesThen, 'more node')}`;
    const text = `${names} can be stopped now; the cluster then tolerates ${then}\n`;
    return printResult(context, { stores: ids, safe: true, toleratesThen }, text);
  }
  if (context.options.json) await printResult(context, { stores: ids, safe: false, reason: verdict.reason }, '');
  throw new CommandError(`${names} cannot be stopped now: ${verdict.reason}`, exitCode.notDone, {
    hint: '--wait waits until that has changed',
  });
};

async function judge(context: CommandContext, connection: ClusterConnection, ids: readonly number[]): Promise<Verdict> {
  const facts = await askCluster(context, connection);
  const known = facts.stores.map(({ store }) => store.id);
  const unknown = ids.find((id) => !known.includes(id));
  if (unknown !== undefined) {
    throw new CommandError(`there is no store ${unknown}; the cluster has ${known.join(', ')}`, exitCode.notDone);
  }
  const { hasMajorities, reason, tolerates } = judgeTolerance(facts, ids);
  return hasMajorities ? { isSafe: true, toleratesThen: tolerates } : { isSafe: false, reason };
}

/** Reports each new obstacle on standard error. A cluster that does not answer is one: the node that was named may just be restarting. */
async function waitUntilSafe(context: CommandContext, ids: readonly number[], names: string): Promise<Verdict> {
  const { interrupt, runtime, terminal } = context;
  let reported: string | undefined;
  const pause = (reason: string): Promise<void> => {
    if (reason !== reported) terminal.writeError(`waiting to stop ${names}: ${reason}\n`);
    reported = reason;
    return runtime.timers.sleep(pollIntervalMs, interrupt);
  };
  const follow = async (connection: ClusterConnection): Promise<Verdict> => {
    for (;;) {
      const verdict = await judge(context, connection, ids);
      if (verdict.isSafe) return verdict;
      await pause(verdict.reason);
    }
  };
  for (;;) {
    try {
      return await explainingLostMajority(context, () => withConnection(context, follow));
    } catch (error) {
      const failure = describeFailure(error);
      if (interrupt.aborted || failure.exitCode !== exitCode.unavailable) throw error;
      await pause(failure.message);
    }
  }
}
