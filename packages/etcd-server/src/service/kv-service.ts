import { isReadOnlyTransaction } from '@flotilla/coordination/machine';
import { coordinationpb, etcdserverpb, Writer } from '@flotilla/protocol';
import type { Call, ServedMethod, UnaryMethod } from '@flotilla/rpc/server';
import { answerBody } from '../machine/machine-answer.ts';
import type { ServiceContext } from '../machine/machine-calls.ts';

const { KV } = etcdserverpb;
const callerField = 100;
/** The first byte of an answer that is a refusal. */
const errorTag = 0x0a;

/** Which field of `Command` or `Query` holds a request. */
const commandField = { put: 1, deleteRange: 2, txn: 3, compact: 4 } as const;
const queryField = { range: 1, txn: 2 } as const;

/**
 * etcd's service `KV`. Requests go to the machine, and its answers to the caller, without being decoded on the way: the machine
 * speaks in etcd's messages.
 */
export function createKvService(context: ServiceContext): ServedMethod[] {
  const { machine } = context;
  const write = (payload: Uint8Array, call: Call): Promise<Uint8Array> => machine.write(payload, call);
  const read = (payload: Uint8Array, call: Call): Promise<Uint8Array> => machine.read(payload, call);
  const readSerializable = async (payload: Uint8Array, call: Call): Promise<Uint8Array> => {
    const answer = await machine.readHere(payload);
    // A client that knows a revision of another member is not to learn that this one lags behind.
    return answer === undefined || isFutureRevision(answer) ? machine.read(payload, call) : answer;
  };
  const passOn = (
    method: UnaryMethod['method'],
    field: (request: Uint8Array) => readonly [number, typeof write],
  ): UnaryMethod => ({
    type: 'unary',
    method,
    // The answer to a put holds a value only on request, and then one that is no larger than requests are.
    isPaced: method !== KV.put && method !== KV.compact,
    async answer(request, call) {
      const [number, ask] = field(request);
      const payload = wrap(number, request, await context.tokens.callerOf(call));
      return context.headers.complete(answerBody(await ask(payload, call)));
    },
  });
  return [
    passOn(KV.range, (request) => {
      const { serializable } = etcdserverpb.RangeRequest.decode(request);
      return [queryField.range, serializable ? readSerializable : read];
    }),
    passOn(KV.put, () => [commandField.put, write]),
    passOn(KV.deleteRange, () => [commandField.deleteRange, write]),
    passOn(KV.txn, (request) => (isReadOnlyTransaction(request) ? [queryField.txn, read] : [commandField.txn, write])),
    passOn(KV.compact, () => [commandField.compact, write]),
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

function isFutureRevision(answer: Uint8Array): boolean {
  const isError = answer[0] === errorTag;
  return isError && coordinationpb.Answer.decode(answer).error?.code === coordinationpb.ErrorCode.FutureRevision;
}
