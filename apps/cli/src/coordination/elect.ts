import type { Coordinator } from '@flotilla/coordination';
import { firstAborted } from '@flotilla/runtime';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { withCoordinator } from './with-coordinator.ts';

/** The election's name and the value that its leader announces. */
export interface ElectArguments {
  readonly name: string;
  readonly value?: string | undefined;
  readonly listen?: boolean | undefined;
  readonly ttlMs?: number | undefined;
}

/** `elect NAME VALUE`: campaigns and stays leader until Ctrl-C. With `--listen` it prints each leader instead. */
export const elect: Command<ElectArguments> = async (context, args) => {
  if ((args.listen === true) === (args.value !== undefined)) {
    throw new CommandError('give either a VALUE to campaign with, or --listen', exitCode.usage);
  }
  return withCoordinator(context, (coordinator) =>
    args.value === undefined ? listen(context, coordinator, args.name) : stand(context, coordinator, args, args.value),
  );
};

async function stand(
  context: CommandContext,
  coordinator: Coordinator,
  { name, ttlMs }: ElectArguments,
  value: string,
): Promise<number> {
  const { interrupt: signal, terminal } = context;
  const leadership = await coordinator.election(name).campaign(value, { ttlMs, signal });
  const token = String(leadership.fencingToken);
  const text = context.options.json ? JSON.stringify({ value, fencingToken: token }) : `${value}\t${token}`;
  await terminal.write(`${text}\n`);
  const ended = await firstAborted(signal, leadership.signal);
  if (ended === signal) {
    await leadership.resign();
    signal.throwIfAborted();
  }
  terminal.writeError(`${terminal.style('error', 'red', 'error:')} the leadership was lost\n`);
  return exitCode.lockLost;
}

async function listen(context: CommandContext, coordinator: Coordinator, name: string): Promise<number> {
  const { interrupt: signal, terminal, options } = context;
  for await (const leader of coordinator.election(name).observe({ signal })) {
    const value = leader === undefined ? null : Buffer.from(leader.value).toString('utf8');
    const token = leader === undefined ? null : String(leader.fencingToken);
    const text = options.json ? JSON.stringify({ value, fencingToken: token }) : [value ?? '', token ?? ''].join('\t');
    await terminal.write(`${text}\n`);
  }
  signal.throwIfAborted();
  return exitCode.ok;
}
