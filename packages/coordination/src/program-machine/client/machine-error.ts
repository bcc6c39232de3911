import type { machinepb } from '@flotilla/protocol';
import { CodedError } from '@flotilla/runtime';

/**
 * Why a machine has failed a call.
 *
 * - `machineThrew`: the command or the query has thrown, and `cause` has the name, the message and the code of that error. What a command had changed by then stays.
 * - `machineUnusable`: no replica has the definition in the version that is needed, or `upgrade` has thrown. The call had no effect.
 */
export type MachineErrorCode = 'machineThrew' | 'machineUnusable';

/** A call that a program's machine has failed. */
export class MachineError extends CodedError<MachineErrorCode> {
  override readonly name = 'MachineError';
}

/** The error of a call whose function has thrown. */
export function errorOfThrown(subject: string, { code, message, name, stack }: machinepb.Thrown): MachineError {
  const cause = Object.assign(new Error(message), name && { name }, code && { code }, stack && { stack });
  return new MachineError('machineThrew', `${subject}: ${message}`, { cause });
}
