import { EngineError } from '@flotilla/engine';
import { type errorpb, raft_cmdpb } from '@flotilla/protocol';
import { type Logger, lacksDescriptors } from '@flotilla/runtime';
import { invalidRequest, serverIsBusy } from '../region-error.ts';

/** The answer of a machine, as a response of the command that held the call. */
export function callResponse(payload: Uint8Array): raft_cmdpb.Response {
  return raft_cmdpb.Response.create({
    cmdType: raft_cmdpb.CmdType.Call,
    call: raft_cmdpb.CallResponse.create({ payload }),
  });
}

/** The machine cannot answer yet. Nothing took effect. */
export function machineLoading(): errorpb.Error {
  return serverIsBusy('the machine of the region is being loaded');
}

/** The error for the caller of a machine's method that changes nothing and has thrown. A failure of the database is thrown on, and stops the store. */
export function refusalAfterThrow(error: unknown, { logger }: { readonly logger: Logger }): errorpb.Error {
  if (lacksDescriptors(error)) return serverIsBusy('the store has too many open files');
  if (error instanceof EngineError) throw error;
  logger.error('a machine has thrown, and its caller is refused', { error });
  return invalidRequest('payload', `the machine has thrown: ${Error.isError(error) ? error.message : 'no Error'}`);
}
