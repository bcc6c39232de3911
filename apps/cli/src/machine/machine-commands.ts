import { type Machine, MachineHandle } from '@flotilla/coordination/program-machine';
import { textOfValue, typedJsonOf, valueOfText } from '@flotilla/transaction';
import { type Command, type CommandContext, printResult, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

interface OfInstance {
  readonly machine: string;
  readonly id: string;
}

interface OfFunction extends OfInstance {
  readonly name: string;
  readonly input: string | undefined;
}

/** `machine call MACHINE ID COMMAND [INPUT]` */
export const machineCall: Command<OfFunction> = (context, args) => runOnce(context, 'call', args);

/** `machine query MACHINE ID QUERY [INPUT]` */
export const machineQuery: Command<OfFunction> = (context, args) => runOnce(context, 'query', args);

/** `machine watch MACHINE ID QUERY [INPUT]`: a line for each result. */
export const machineWatch: Command<OfFunction> = async (context, args) => {
  const input = inputOf(args);
  await withInstance(context, args, async (instance) => {
    for await (const result of instance.watch(args.name, input, { signal: context.interrupt })) {
      await print(context, result);
    }
  });
  return exitCode.ok;
};

/** `machine delete MACHINE ID` */
export const machineDelete: Command<OfInstance> = async (context, args) => {
  const deleted = await withInstance(context, args, (instance) => instance.delete({ signal: context.interrupt }));
  return printResult(context, { deleted }, deleted ? 'deleted\n' : 'there was no such instance\n');
};

async function runOnce(context: CommandContext, method: 'call' | 'query', args: OfFunction): Promise<number> {
  const input = inputOf(args);
  const options = { signal: context.interrupt };
  return print(context, await withInstance(context, args, (instance) => instance[method](args.name, input, options)));
}

function inputOf({ input }: OfFunction): unknown {
  return input === undefined ? undefined : valueOfText(input);
}

function print(context: CommandContext, result: unknown): Promise<number> {
  const json = result === undefined ? {} : { result: typedJsonOf(result) };
  return printResult(context, json, `${textOfValue(result)}\n`);
}

function withInstance<Result>(
  context: CommandContext,
  { id, machine }: OfInstance,
  work: (instance: Machine) => Promise<Result>,
): Promise<Result> {
  return withConnection(context, async (connection) =>
    work(new MachineHandle(await connection.machines(), machine, id)),
  );
}
