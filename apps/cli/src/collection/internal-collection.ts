import { writeRefusalOf } from '@flotilla/transaction';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

/** @throws {CommandError} for a collection that Flotilla writes for itself, such as that of a queue. */
export function refuseIfInternal(collection: string): void {
  const refusal = writeRefusalOf(collection);
  if (refusal !== undefined) throw new CommandError(refusal, exitCode.usage);
}
