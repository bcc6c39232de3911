import { schedulerpb } from '@flotilla/protocol';
import { type Command, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { operatorJson, operatorLine } from '../region/region-table.ts';

/** `operator list`: changes of regions that are under way, or all that are remembered. */
export const operatorList: Command<{ readonly all?: boolean | undefined }> = (context, { all }) =>
  withConnection(context, async (connection) => {
    const operators = await connection.operators(context.interrupt);
    const known = await operators.listOperators(context.interrupt);
    const shown = known.filter(({ status }) => all === true || status === schedulerpb.OperatorStatus.RUNNING);
    const lines = shown.map((operator) => `region ${operator.regionId}, operator ${operatorLine(operator)}\n`);
    const text = lines.length === 0 ? 'nothing is under way\n' : lines.join('');
    await context.terminal.write(
      context.options.json ? `${JSON.stringify({ operators: shown.map(operatorJson) })}\n` : text,
    );
    return exitCode.ok;
  });

/** `operator cancel`. */
export const operatorCancel: Command<{ readonly operator: number }> = (context, { operator: id }) =>
  withConnection(context, async (connection) => {
    const operators = await connection.operators(context.interrupt);
    const ended = await operators.cancel(id, context.interrupt);
    if (ended === undefined) throw new CommandError(`there is no operator ${id}`, exitCode.notDone);
    const text = context.options.json ? JSON.stringify(operatorJson(ended)) : `operator ${operatorLine(ended)}`;
    await context.terminal.write(`${text}\n`);
    return exitCode.ok;
  });
