import * as flotillapb from './generated/flotillapb.ts';
import * as tinykvpb from './generated/tinykvpb.ts';
import type { MethodDefinition } from './wire.ts';

const { CommandMethod, Machines, RawBatch, Transactions } = flotillapb;

const { UnknownCommand: _, ...numbers } = CommandMethod;
const methods = { ...tinykvpb.TinyKv, ...RawBatch, ...Transactions, machineCall: Machines.call };

/** The methods that can travel as commands of a stream, by their numbers. A command is named as its method is: `KvGet` for `kvGet`. */
export const commandMethods: ReadonlyMap<flotillapb.CommandMethod, MethodDefinition<unknown, unknown>> = new Map(
  Object.entries(numbers).map(([name, number]) => {
    const method = methods[`${name.charAt(0).toLowerCase()}${name.slice(1)}` as Uncapitalize<keyof typeof numbers>];
    return [number, method as MethodDefinition<unknown, unknown>];
  }),
);
