import { type errorpb, raft_cmdpb } from '@flotilla/protocol';
import { callResponse, machineLoading, refusalAfterThrow } from '../machine/call-answer.ts';
import type { Reply } from '../reply.ts';
import type { Replica } from './replica.ts';

/** Has the leader's machine prepare a call for the log, if it does so, and gives `take` what is to be logged. Returns why the call is refused. */
export function prepareCall(
  peer: Replica,
  request: raft_cmdpb.RaftCmdRequest,
  reply: Reply,
  take: (request: raft_cmdpb.RaftCmdRequest) => errorpb.Error | undefined,
): errorpb.Error | undefined {
  const { context, leadership, region, term } = peer;
  const machine = context.machines.get(region.id);
  const { call } = request.requests[0] as raft_cmdpb.Request;
  if (call === undefined || (machine?.kind ?? context.machines.kinds.ofRegion(region))?.preparesCalls !== true) {
    return take(request);
  }
  if (machine?.isReady !== true || leadership === undefined) return machineLoading();
  let prepared: ReturnType<typeof machine.prepare>;
  try {
    prepared = machine.prepare(call.payload, leadership);
  } catch (error) {
    return refusalAfterThrow(error, peer);
  }
  if ('logged' in prepared) {
    const logged = { cmdType: raft_cmdpb.CmdType.Call, call: { ...call, payload: prepared.logged } };
    return take({ ...request, requests: [raft_cmdpb.Request.create(logged)] });
  }
  const header = raft_cmdpb.RaftResponseHeader.create({ currentTerm: term });
  reply({ response: raft_cmdpb.RaftCmdResponse.create({ header, responses: [callResponse(prepared.answer)] }) });
  return undefined;
}
