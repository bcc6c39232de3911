// A shared directory's questions as calls over the frames of `rpc`. A call of the store has the path and the messages that it has on the
// network. All other calls are CBOR:
//
//   Greet      the first call, which the holder answers with its identity, or with nothing if it makes room for this client
//   Farewell   answered when the holder leaves in order, with the number of questions that it has begun on this connection
//   Ask        any other question
//
// The details of a failure are its code, a colon, and its message.
import type { Socket } from 'node:net';
import { asBuffer, type MethodDefinition } from '@flotilla/protocol';
import { FramedCalls, grpcStatus } from '@flotilla/rpc';
import { type BoundMethod, createCallProtocol } from '@flotilla/rpc/server';
import { type Runtime, viewInThisRealm } from '@flotilla/runtime';
import { decode as decodeCbor, encode } from 'cborg';
import { TransportLostError } from './directory-transport.ts';
import { type Channel, type Greeting, type Identity, maxFrameBytes, type Question } from './question.ts';
import type { ServedClient } from './served-client.ts';

const paths = {
  greet: '/flotilla.SharedDirectory/Greet',
  farewell: '/flotilla.SharedDirectory/Farewell',
  ask: '/flotilla.SharedDirectory/Ask',
} as const;

const decode = (bytes: Uint8Array) => decodeCbor(viewInThisRealm(bytes));

/** Greets the holder at the other end of `socket`; `undefined` if the holder does not take this client. */
export async function openFramedChannel(
  socket: Socket,
  greeting: Greeting,
  runtime: Runtime,
): Promise<Channel | undefined> {
  const calls = new FramedCalls({ socket, runtime });
  const greeted = await calls.call(rawMethod(paths.greet), encode(greeting), {});
  const identity: Identity | undefined = greeted.type === 'answered' ? decode(greeted.response) : undefined;
  if (identity === undefined) return undefined;
  let askedCount = 0;
  let begunCount = Number.POSITIVE_INFINITY;
  void calls.call(rawMethod(paths.farewell), encode(null), {}).then((outcome) => {
    if (outcome.type === 'answered') begunCount = decode(outcome.response);
    calls.close();
  });
  const call = async (path: string, request: Uint8Array): Promise<Uint8Array> => {
    // Calls leave in the order in which they are made, so both ends count alike.
    askedCount += 1;
    const ordinal = askedCount;
    const outcome = await calls.call(rawMethod(path), request, {});
    if (outcome.type === 'answered') return outcome.response;
    if (outcome.type !== 'refused') throw new TransportLostError(outcome.type === 'broken' && ordinal <= begunCount);
    const [, code, message = outcome.details] = /^(\w*): (.*)$/s.exec(outcome.details) ?? [];
    throw Object.assign(new Error(message), { code: code || undefined });
  };
  return {
    identity,
    async ask(question) {
      if (question.type === 'store') return call(question.path, question.request);
      return decode(await call(paths.ask, encode(question)));
    },
  };
}

/** Serves one client's connection. */
export function serveFrames(socket: Socket, client: ServedClient, runtime: Runtime): void {
  let begunCount = 0;
  const answer = async (path: string, request: Buffer): Promise<Uint8Array> => {
    if (path === paths.greet) return encode(client.welcome(decode(request) as Greeting));
    if (path === paths.farewell) return client.dismissed.then(() => encode(begunCount));
    // The client asks the next holder, once the farewell has told it that this one has not begun.
    if (!client.isListenedTo) return new Promise(() => {});
    begunCount += 1;
    if (path === paths.ask) return encode(await client.answer(decode(request) as Question));
    return (await client.answer({ type: 'store', path, request })) as Uint8Array;
  };
  const methodOf = (path: string): BoundMethod => ({
    isPaced: false,
    answer: (request) =>
      answer(path, request).catch(({ code = '', message }: NodeJS.ErrnoException) =>
        Promise.reject({ code: grpcStatus.UNKNOWN, details: `${code}: ${message}` }),
      ),
  });
  // Each watch has a call open, so a limit on open calls could keep the holder from reading any more.
  const config = { maxMessageBytes: maxFrameBytes, maxConcurrentStreams: Number.POSITIVE_INFINITY };
  createCallProtocol({ config, runtime, methodsFor: () => methodOf, isWhole: () => true, isLocal: true }).serve(socket);
}

/** A method whose messages are encoded already. */
function rawMethod(path: string): MethodDefinition<Uint8Array, Uint8Array> {
  const codecs = {
    requestSerialize: asBuffer,
    requestDeserialize: asBuffer,
    responseSerialize: asBuffer,
    responseDeserialize: asBuffer,
  };
  return { path, requestStream: false, responseStream: false, ...codecs };
}
