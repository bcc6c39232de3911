import { parseLabels } from '@flotilla/scheduler-client';
import { type Command, CommandError, withOperators } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

/** Changes to a store's attributes. Omitted fields keep their values. */
export interface StoreSetArguments {
  readonly store: number;
  /** Each as `key=value`. The value may have commas, unlike that of a node's own label. */
  readonly label?: readonly string[] | undefined;
  readonly leaderWeight?: number | undefined;
  readonly regionWeight?: number | undefined;
  readonly namespace?: string | undefined;
}

/** `store set`. */
export const changeStore: Command<StoreSetArguments> = (context, args) => {
  const { store: storeId, label = [], leaderWeight, regionWeight, namespace } = args;
  if (label.length === 0 && leaderWeight === undefined && regionWeight === undefined && namespace === undefined) {
    throw new CommandError('say what to set: --label, --leader-weight, --region-weight or --namespace', exitCode.usage);
  }
  const labels = label.map((text) => {
    const [key = '', ...value] = text.split('=');
    return { key, value: value.join('=') };
  });
  if (label.some((text) => parseLabels(text).length > 1)) {
    context.terminal.writeError(
      'warning: a comma is part of the value here; to set several labels, write --label zone=north host=db1\n',
    );
  }
  return withOperators(context, async (operators) => {
    const weights = { leaderWeight: leaderWeight ?? 0, regionWeight: regionWeight ?? 0 };
    await operators.changeStore({ storeId, labels, ...weights, namespace: namespace ?? '' }, context.interrupt);
    return exitCode.ok;
  });
};
