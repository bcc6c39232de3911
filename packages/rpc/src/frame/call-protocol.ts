import type { Socket } from 'node:net';
import { asBuffer, callOpening, encodeFrame, flotillapb } from '@flotilla/protocol';
import { type Runtime, realNextTick } from '@flotilla/runtime';
import { type Identity, onRetired } from '@flotilla/security';
import { PacedCalls } from '../answer-budget.ts';
import { decodeRequest } from '../grpc/grpc-service.ts';
import { grpcStatus } from '../grpc/grpc-status.ts';
import { maxAnswerBytes } from '../limits.ts';
import type { PortProtocol } from '../port/port-protocol.ts';
import type { CallStatus } from '../request-error.ts';
import type { BoundMethod, CallOrigin } from '../unary-method.ts';
import { retirementId } from './call-channel.ts';
import { createFramedProtocol } from './framed-protocol.ts';

/** The limits and the methods of a port's single calls. */
export interface CallProtocolOptions {
  readonly config: { readonly maxMessageBytes: number; readonly maxConcurrentStreams: number };
  readonly runtime: Runtime;
  /** The methods that a connection may call, by path. */
  readonly methodsFor: (socket: Socket, identity: Identity | undefined) => (path: string) => BoundMethod | undefined;
  /** Whether the port has all its methods: until then a call of an unknown method is refused as one that came too early. */
  readonly isWhole: () => boolean;
  /** See `FramedProtocolOptions.isLocal`. */
  readonly isLocal?: boolean | undefined;
  /** Defaults to `callOpening`. With any other, a refusal tells whether the call was begun. */
  readonly opening?: Uint8Array | undefined;
}

type Answer = Partial<flotillapb.CallAnswer>;

/** Serves a port's single calls over frames. */
export function createCallProtocol(options: CallProtocolOptions): PortProtocol {
  const { config, isLocal, isWhole, methodsFor, opening = callOpening, runtime } = options;
  const unbegun = (id: number, details: string): Answer => {
    return { id, code: grpcStatus.FAILED_PRECONDITION, details, isUnbegun: opening !== callOpening };
  };
  let underWay = 0;
  let isDraining = false;
  let drained = (): void => {};
  const protocol = createFramedProtocol({
    name: 'calls',
    opening,
    clusterId: undefined,
    isLocal,
    maxMessageBytes: config.maxMessageBytes,
    runtime,
    accept: (socket, named, identity) => {
      const origin = originOf(socket, named);
      const methodOf = methodsFor(socket, identity);
      const paced = new PacedCalls(() => (socket.destroyed ? 0 : socket.writableLength));
      let open = 0;
      let isSealed = false;
      const adjustFlow = (): void => {
        if (open >= config.maxConcurrentStreams || socket.writableNeedDrain) socket.pause();
        else socket.resume();
      };
      const end = (answer: Answer): number => {
        open -= 1;
        underWay -= 1;
        if (!socket.destroyed) {
          writeAnswer(socket, answer, open > 0);
          adjustFlow();
          if (isSealed && open === 0) socket.end();
        }
        if (isDraining && underWay === 0) drained();
        return answer.response?.length ?? 0;
      };
      const seal = (): void => {
        isSealed = true;
        if (open === 0) socket.destroy();
      };
      onRetired(socket, () => writeAnswer(socket, { id: retirementId }, false), seal);
      socket.on('close', () => paced.resume());
      socket.on('drain', () => {
        paced.resume();
        adjustFlow();
      });
      return (payload) => {
        const { id, path, request } = decodeRequest(flotillapb.Call.decode, payload);
        const method = methodOf(path);
        open += 1;
        underWay += 1;
        adjustFlow();
        if (isDraining) end(unbegun(id, 'the server is shutting down'));
        else if (isSealed) end(unbegun(id, 'the connection is retired'));
        else if (method === undefined && !isWhole()) end(unbegun(id, 'the server is still starting'));
        else if (method === undefined)
          end({ id, code: grpcStatus.UNIMPLEMENTED, details: `${path}: not offered here` });
        else {
          const run = async (): Promise<number> =>
            end(
              socket.destroyed
                ? {}
                : { id, ...(await method.answer(asBuffer(request), origin).then(answerOf, refusalOf)) },
            );
          if (method.isPaced) paced.run(run);
          else void run();
        }
      };
    },
  });
  return {
    ...protocol,
    shutDown: (timeoutMs, signal) =>
      protocol.closeAfter(
        timeoutMs,
        (end) => {
          isDraining = true;
          drained = end;
          if (underWay === 0) end();
        },
        signal,
      ),
  };
}

/** Calls that came together, such as requests for timestamps, mostly end together, and then share a write. */
function writeAnswer(socket: Socket, answer: Answer, mayHaveCompany: boolean): void {
  if (mayHaveCompany && socket.writableCorked === 0) {
    socket.cork();
    realNextTick(() => socket.uncork());
  }
  socket.write(encodeFrame(flotillapb.CallAnswer, flotillapb.CallAnswer.create(answer)));
}

function answerOf(response: Uint8Array): Answer {
  if (response.length <= maxAnswerBytes) return { response };
  const details = `the answer has ${response.length} bytes; ask for less at a time`;
  return { code: grpcStatus.RESOURCE_EXHAUSTED, details };
}

function refusalOf({ code, details, trailers = {} }: CallStatus): Answer {
  return { code, details, trailers: Object.entries(trailers).map(([key, value]) => ({ key, value })) };
}

function originOf(socket: Socket, named: string): CallOrigin {
  return { namedCluster: named === '0' ? undefined : named, token: undefined, isGone: () => socket.destroyed };
}
