import { flotillapb, metapb } from '@flotilla/protocol';
import { poll, retryPolicies } from '@flotilla/runtime';
import type { ClusterOperators } from '../cluster-connection.ts';
import { type Command, type CommandContext, CommandError, printResult, withOperators } from '../command-context.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';

/** Which store to change. */
export interface StoreChangeArguments {
  readonly store: number;
  /** Follows a removal until the store is empty and gone. */
  readonly wait?: boolean | undefined;
}

/** How far the removal of a store has come. */
interface Progress {
  readonly state: metapb.StoreState;
  readonly replicasLeft: number;
}

const { RemoveStore, RestoreStore } = flotillapb.StoreStateChange;
const { Offline, Tombstone, Up } = metapb.StoreState;

/** `store remove`: drains a store, running or lost, and removes it permanently. Run again, it reports the progress. */
export const removeStore: Command<StoreChangeArguments> = (context, { store, wait }) =>
  withOperators(context, async (operators) => {
    const { state } = await operators.changeStoreState(store, RemoveStore, context.interrupt);
    if (wait === true) return report(context, store, await waitForRemoval(context, operators, store));
    return report(context, store, { ...(await progressOf(context, operators, store)), state });
  });

/** `store restore`: keeps a store that is leaving. */
export const restoreStore: Command<StoreChangeArguments> = (context, { store }) =>
  withOperators(context, async (operators) => {
    const { state } = await operators.changeStoreState(store, RestoreStore, context.interrupt);
    return report(context, store, { state, replicasLeft: 0 });
  });

async function progressOf({ interrupt }: CommandContext, operators: ClusterOperators, id: number): Promise<Progress> {
  const info = (await operators.listStores(interrupt)).find(({ store }) => store?.id === id);
  return { state: info?.store?.state ?? Tombstone, replicasLeft: info?.regionCount ?? 0 };
}

/** Reports each change on standard error. An interrupt ends the waiting, not the removal. */
async function waitForRemoval(context: CommandContext, operators: ClusterOperators, id: number): Promise<Progress> {
  let reported: number | undefined;
  return poll(context.runtime, { policy: retryPolicies.outage, signal: context.interrupt }, async () => {
    const progress = await progressOf(context, operators, id);
    if (progress.state === Tombstone) return progress;
    if (progress.state === Up) {
      throw new CommandError(`store ${id} was restored and stays in the cluster`, exitCode.notDone);
    }
    if (progress.replicasLeft !== reported) context.terminal.writeError(`store ${id} ${leavingText(progress)}\n`);
    reported = progress.replicasLeft;
    return undefined;
  });
}

function leavingText({ replicasLeft }: Progress): string {
  if (replicasLeft === 0)
    return 'is leaving: it has no replicas left, and goes once its node has no member of the scheduler';
  return `is leaving: ${replicasLeft} ${replicasLeft === 1 ? 'replica' : 'replicas'} left to move`;
}

function report(context: CommandContext, id: number, progress: Progress): Promise<ExitCode> {
  const { text, ...fields } = {
    [Up]: { state: 'up', text: 'stays in the cluster' },
    [Offline]: { ...progress, state: 'leaving', text: `${leavingText(progress)}; --wait follows the progress` },
    [Tombstone]: { state: 'removed', text: 'is removed for good' },
  }[progress.state];
  return printResult(context, { id, ...fields }, `store ${id} ${text}\n`);
}
