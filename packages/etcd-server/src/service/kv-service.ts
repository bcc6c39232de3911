import { isReadOnlyTransaction } from '@flotilla/coordination/machine';
import { coordinationpb, etcdserverpb, Writer } from '@flotilla/protocol';
import type { Call, ServedMethod, UnaryMethod } from '@flotilla/rpc/server';
import { readInPieces } from '../machine/large-read.ts';
import { answerBody, refusalIn } from '../machine/machine-answer.ts';
import type { ServiceContext } from '../machine/machine-calls.ts';
import type { SpaceGuard } from '../machine/space-guard.ts';

const { KV } = etcdserverpb;
const callerField = 100;

/** Which field of `Command` or `Query` holds a request. */
const commandField = { put: 1, deleteRange: 2, txn: 3, compact: 4 } as const;
const queryField = { range: 1, txn: 2 } as const;

/**
 * etcd's service `KV`. Requests go to the machine, and its answers to the caller, without being decoded on the way: the machine
 * speaks in etcd's messages.
 */
export function createKvService(context: ServiceContext, space: SpaceGuard): ServedMethod[] {
  const { headers, machine, tokens } = context;
  const linearizable = (payload: Uint8Array, call: Call): Promise<Uint8Array> => machine.read(payload, call);
  const serializable = async (payload: Uint8Array, call: Call): Promise<Uint8Array> => {
    const answer = await machine.readHere(payload);
    // A client that knows a revision of another member is not to learn that this one lags behind.
    const isBehind = answer === undefined || refusalIn(answer)?.code === coordinationpb.ErrorCode.FutureRevision;
    return isBehind ? machine.read(payload, call) : answer;
  };
  const write = async (field: number, request: Uint8Array, call: Call): Promise<Uint8Array[]> => {
    const payload = wrap(field, request, await tokens.callerOf(call));
    if (space.isFull) await space.admit(payload);
    return headers.completeInParts(answerBody(await machine.write(payload, call)));
  };
  const read = async (field: number, request: Uint8Array, call: Call, ask = linearizable) =>
    readInPieces(context, wrap(field, request, await tokens.callerOf(call)), ask, call);
  const served = (method: UnaryMethod['method'], answer: UnaryMethod['answer']): UnaryMethod => ({
    type: 'unary',
    method,
    // The answer to a put holds a value only on request, and then one that is no larger than requests are.
    isPaced: method !== KV.put && method !== KV.compact,
    answer,
  });
  return [
    served(KV.range, async (request, call) => {
      const ask = etcdserverpb.RangeRequest.decode(request).serializable ? serializable : linearizable;
      return read(queryField.range, request, call, ask);
    }),
    served(KV.put, (request, call) => write(commandField.put, request, call)),
    served(KV.deleteRange, (request, call) => write(commandField.deleteRange, request, call)),
    served(KV.txn, async (request, call) =>
      isReadOnlyTransaction(request) ? read(queryField.txn, request, call) : write(commandField.txn, request, call),
    ),
    served(KV.compact, (request, call) => write(commandField.compact, request, call)),
  ];
}

/** One writer serves all calls, so that its buffer grows once. */
const writer = Writer.create();

/** A call of the machine that holds an encoded request, and who sends it. */
export function wrap(field: number, request: Uint8Array, caller: Uint8Array | undefined): Uint8Array {
  writer
    .reset()
    .uint32((field << 3) | 2)
    .bytes(request);
  return (caller === undefined ? writer : writer.uint32((callerField << 3) | 2).bytes(caller)).finish();
}
