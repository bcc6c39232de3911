import type { metapb } from '@flotilla/protocol';
import { type Deadline, poll, retryPolicies } from '@flotilla/runtime';
import { judgeTolerance } from '@flotilla/scheduler-client';
import type { ClusterConnection } from '../cluster-connection.ts';
import { askInTime, explainingLostMajority } from '../command/lost-majority.ts';
import { askCluster } from '../command/tolerance-report.ts';
import { type Command, type CommandContext, CommandError, printResult, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';
import { counted } from '../load/progress.ts';

/** Whose nodes are to be stopped. */
export interface SafeToStopArguments {
  /** Store ids, or the addresses that nodes advertise. */
  readonly stores: readonly (number | string)[];
  readonly wait?: boolean | undefined;
}

/** `toleratesThen` is the number of further nodes that could be lost. */
type Verdict = { readonly ids: readonly number[] } & (
  | { readonly isSafe: true; readonly toleratesThen: number }
  | { readonly isSafe: false; readonly reason: string }
);

type NamedStores = SafeToStopArguments['stores'];

/** `store safe-to-stop`: ends with 0 only if every region and the scheduler keep a majority without these nodes. It stops nothing. */
export const safeToStop: Command<SafeToStopArguments> = async (context, { stores, wait }) => {
  const named = [...new Set(stores)];
  const names = `${named.length === 1 ? 'store' : 'stores'} ${named.join(', ')}`;
  const verdict =
    wait === true
      ? await waitUntilSafe(context, named, names)
      : await askInTime(context, (cluster, deadline) => judge(context, cluster, named, deadline));
  const { ids } = verdict;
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

async function judge(
  context: CommandContext,
  connection: ClusterConnection,
  named: NamedStores,
  deadline?: Deadline,
): Promise<Verdict> {
  const facts = await askCluster(context, connection, deadline);
  const known = facts.stores.map(({ store }) => store);
  const ids = [...new Set(named.map((name) => idOf(name, known)))];
  const { hasMajorities, reason, tolerates } = judgeTolerance(facts, ids);
  return hasMajorities ? { ids, isSafe: true, toleratesThen: tolerates } : { ids, isSafe: false, reason };
}

function idOf(name: number | string, stores: readonly metapb.Store[]): number {
  const names = stores.map(({ address, id }) => (typeof name === 'number' ? id : address));
  const store = stores[names.indexOf(name)];
  if (store !== undefined) return store.id;
  throw new CommandError(`there is no store ${name}; the cluster has ${names.join(', ')}`, exitCode.notDone);
}

/** Reports each new obstacle on standard error. A cluster that does not answer is one: the node that was named may just be restarting. */
async function waitUntilSafe(context: CommandContext, named: NamedStores, names: string): Promise<Verdict> {
  const { interrupt, runtime, terminal } = context;
  let reported: string | undefined;
  const report = (reason: string): undefined => {
    if (reason !== reported) terminal.writeError(`waiting to stop ${names}: ${reason}\n`);
    reported = reason;
  };
  const plan = { policy: retryPolicies.outage, signal: interrupt };
  const follow = (connection: ClusterConnection): Promise<Verdict> =>
    poll(runtime, plan, async () => {
      const verdict = await judge(context, connection, named);
      return verdict.isSafe ? verdict : report(verdict.reason);
    });
  return poll(runtime, plan, () =>
    explainingLostMajority(context, (timed) => withConnection(timed, follow)).catch((error: unknown) => {
      const failure = describeFailure(error);
      if (interrupt.aborted || failure.exitCode !== exitCode.unavailable) throw error;
      return report(failure.message);
    }),
  );
}
