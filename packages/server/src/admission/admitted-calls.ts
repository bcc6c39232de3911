// A store's calls and commands behind its admission controller.
import { flotillapb, type MethodDefinition, raft_cmdpb, tinykvpb } from '@flotilla/protocol';
import type { CommandResult } from '@flotilla/raftstore';
import { assert, followWaits, noteClient } from '@flotilla/runtime';
import { callKinds, kindOfCommand } from '../load/call-kinds.ts';
import type { Tenant, WaitingSender } from './admission-controller.ts';
import { demandOf, demandOfCommand, type Placed, patienceOf, regionErrorOf } from './demands.ts';
import type { Refusal, Ticket } from './ticket.ts';

const { Commits, Machines, RawBatch, Transactions } = flotillapb;
const noBytes = Buffer.alloc(0);
const methods = new Map(
  [tinykvpb.TinyKv, Commits, Machines, RawBatch, Transactions]
    .flatMap((service) => Object.values(service) as MethodDefinition<unknown, object>[])
    .map((method) => [method.path, method]),
);

/** The answer of the method at `path` to a request that the admission controller has refused. */
export function refusedAnswer(path: string, refusal: Refusal): object {
  return { ...methods.get(path)?.responseDeserialize(noBytes), regionError: regionErrorOf(refusal) };
}

/** Lets the store tell the admission controller when a request that has begun only waits for another. */
export function followRequest({ context }: Placed, ticket: Ticket): void {
  if (context !== undefined) followWaits(context, ticket);
}

/** Answers a request of the method at `path` by `handle`, in its turn. A refusal is in the answer's `regionError`. */
export function callInTurn(
  tenant: Tenant,
  path: string,
  request: unknown,
  handle: (request: never) => Promise<unknown>,
  sender?: WaitingSender,
): Promise<unknown> {
  noteClient((request as Placed).context, tenant.client);
  const demand = demandOf(path, request);
  const kind = callKinds.get(path);
  if (demand === undefined) {
    if (kind === undefined) return handle(request as never);
    const startMs = tenant.admission.ledger.nowMs();
    const answered = handle(request as never);
    const book = (answer?: unknown): void => tenant.book(kind, request, answer, startMs);
    answered.then(book, () => book());
    return answered;
  }
  return tenant.run(demand, {
    kind,
    request,
    patienceMs: patienceOf(request as Placed),
    sender,
    run(ticket) {
      followRequest(request as Placed, ticket);
      return handle(request as never);
    },
    refused: (refusal) => refusedAnswer(path, refusal),
  });
}

type Execute = (command: raft_cmdpb.RaftCmdRequest, hear: (result: CommandResult) => void) => void;

/** Runs a command on one raw key by `execute`, in its turn. */
export function executeInTurn(
  tenant: Tenant,
  command: raft_cmdpb.RaftCmdRequest,
  execute: Execute,
  hear: (result: CommandResult) => void,
  sender?: WaitingSender,
): void {
  if (
    command.requests[0]?.get !== undefined &&
    tenant.admission.workQueues.reads.hasRoomFor(command.header?.regionId ?? 0)
  ) {
    readAtOnce(tenant, command, execute, hear);
    return;
  }
  const startMs = tenant.admission.ledger.nowMs();
  const ticket = tenant.enter(demandOfCommand(command));
  const end = (result: CommandResult): void => {
    ticket.end();
    tenant.book(kindOfCommand(command), command, result.response, startMs, (ticket.startMs ?? startMs) - startMs);
    hear(result);
  };
  if (ticket.isIn) {
    execute(command, end);
    return;
  }
  ticket.awaitTurn({
    patienceMs: sender?.maxWaitMs ?? Number.POSITIVE_INFINITY,
    isGone: () => sender?.isGone?.() === true,
    begin(waitedMs) {
      sender?.onWaited?.(waitedMs);
      execute(command, end);
    },
    refuse(refusal) {
      tenant.bookRefusal(kindOfCommand(command), command);
      const header = raft_cmdpb.RaftResponseHeader.create({ error: regionErrorOf(refusal) });
      hear({ response: raft_cmdpb.RaftCmdResponse.create({ header }) });
    },
  });
}

/** A sole replica answers most reads before `execute` returns. A ticket would add an eighth to their time, so only the others get one. */
function readAtOnce(
  tenant: Tenant,
  command: raft_cmdpb.RaftCmdRequest,
  execute: Execute,
  hear: (result: CommandResult) => void,
): void {
  let ticket: Ticket | undefined;
  let isAnswered = false;
  const { ledger } = tenant.admission;
  const kind = kindOfCommand(command);
  const calls = ledger.draw(kind);
  const startMs = calls === 0 ? 0 : ledger.nowMs();
  execute(command, (result) => {
    isAnswered = true;
    if (ticket === undefined) tenant.admission.workQueues.reads.noteEnded(1);
    else ticket.end();
    if (calls > 0) tenant.book(kind, command, result.response, startMs, 0, calls);
    hear(result);
  });
  if (isAnswered) return;
  ticket = tenant.enter(demandOfCommand(command));
  assert(ticket.isIn, 'nothing takes the room of a read while it is handed to the store');
}
