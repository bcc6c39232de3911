import { schedulerpb } from '@flotilla/protocol';
import { type Command, CommandError, printResult, withOperators } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { operatorJson, operatorLine } from '../region/region-table.ts';

/** `operator list`: changes of regions that are under way, or all that are remembered. */
export const operatorList: Command<{ readonly all?: boolean | undefined }> = (context, { all }) =>
  withOperators(context, async (operators) => {
    const known = await operators.listOperators(context.interrupt);
    const shown = known.filter(({ status }) => all === true || status === schedulerpb.OperatorStatus.RUNNING);
    const lines = shown.map((operator) => `region ${operator.regionId}, operator ${operatorLine(operator)}\n`);
    const text = lines.length === 0 ? 'nothing is under way\n' : lines.join('');
    return printResult(context, { operators: shown.map(operatorJson) }, text);
  });

/** `operator cancel`. */
export const operatorCancel: Command<{ readonly operator: number }> = (context, { operator: id }) =>
  withOperators(context, async (operators) => {
    const ended = await operators.cancel(id, context.interrupt);
    if (ended === undefined) throw new CommandError(`there is no operator ${id}`, exitCode.notDone);
    return printResult(context, operatorJson(ended), `operator ${operatorLine(ended)}\n`);
  });
