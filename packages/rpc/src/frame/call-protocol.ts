import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { asBuffer, callOpening, encodeFrame, flotillapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { Metadata, type MethodDefinition, type ServiceError, status } from '@grpc/grpc-js';
import { clusterHeaders } from '../grpc/cluster-header.ts';
import { decodeRequest, type GrpcService } from '../grpc/grpc-service.ts';
import type { PortProtocol } from '../port/port-protocol.ts';
import { statusOf } from '../request-error.ts';
import { createFramedProtocol } from './framed-protocol.ts';

/** The longest answer; a caller takes frames of 32 MiB. */
const maxAnswerBytes = 30 * 1024 * 1024;

type Handler = (call: object, callback: (error: Partial<ServiceError> | null, response?: unknown) => void) => void;

interface ServedMethod {
  readonly serialize: MethodDefinition<unknown, unknown>['responseSerialize'];
  readonly handler: Handler;
}

/** A protocol to which services are added while it runs. */
export interface CallProtocol extends PortProtocol {
  /** Offers the methods of a service that have one request and one answer. */
  add(service: GrpcService): void;
}

/** The options of `createCallProtocol`. */
export interface CallProtocolOptions {
  readonly config: { readonly maxMessageBytes: number; readonly maxConcurrentStreams: number };
  readonly runtime: Runtime;
  /** Whether every service of the port has been added: until then a call of an unknown method ends the connection, as if nothing listened yet. */
  readonly isWhole: () => boolean;
}

/**
 * Serves the port's gRPC services over frames as well: a short-lived caller, such as the command line, needs more time to load gRPC than
 * for all its calls.
 */
export function createCallProtocol({ config, isWhole, runtime }: CallProtocolOptions): CallProtocol {
  const methods = new Map<string, ServedMethod>();
  let underWay = 0;
  let isDraining = false;
  let drained = (): void => {};
  const protocol = createFramedProtocol({
    name: 'calls',
    opening: callOpening,
    clusterId: undefined,
    maxMessageBytes: config.maxMessageBytes,
    runtime,
    accept: (socket, named) => {
      const headers = named === '0' ? new Metadata() : clusterHeaders(Number(named));
      let open = 0;
      const end = (answer: Partial<flotillapb.CommandAnswer>): void => {
        open -= 1;
        underWay -= 1;
        if (!socket.destroyed) {
          socket.write(encodeFrame(flotillapb.CommandAnswer, flotillapb.CommandAnswer.create(answer)));
          if (open < config.maxConcurrentStreams && socket.isPaused()) socket.resume();
        }
        if (isDraining && underWay === 0) drained();
      };
      return (payload) => {
        const { id, path, request } = decodeRequest(flotillapb.Call.decode, payload);
        const method = methods.get(path);
        if (method === undefined && !isWhole()) {
          socket.destroy();
          return;
        }
        open += 1;
        underWay += 1;
        if (open >= config.maxConcurrentStreams) socket.pause();
        if (isDraining) end({ id, code: status.FAILED_PRECONDITION, details: 'the server is shutting down' });
        else if (method === undefined) end({ id, code: status.UNIMPLEMENTED, details: `${path}: not offered here` });
        else run(method, callOf(socket, headers, request), (answer) => end({ id, ...answer }));
      };
    },
  });
  return {
    ...protocol,
    add({ definition, implementation }) {
      for (const [name, { path, requestStream, responseSerialize, responseStream }] of Object.entries(definition)) {
        if (requestStream || responseStream) continue;
        methods.set(path, { serialize: responseSerialize, handler: implementation[name] as Handler });
      }
    },
    shutDown: (timeoutMs) =>
      new Promise((resolve) => {
        const finish = (outcome: 'ended' | 'cutOff'): void => {
          timer.cancel();
          protocol.close();
          resolve(outcome);
        };
        const timer = runtime.timers.after(timeoutMs, () => finish('cutOff'));
        isDraining = true;
        drained = () => finish('ended');
        if (underWay === 0) drained();
      }),
  };
}

/** A stand-in for a gRPC call object, with the parts that a unary handler reads. */
function callOf(socket: Socket, metadata: Metadata, request: Uint8Array): object {
  const getPeer = (): string => `${socket.remoteAddress}:${socket.remotePort}`;
  return Object.assign(new EventEmitter(), { request: asBuffer(request), metadata, getPeer, cancelled: false });
}

function run(
  { handler, serialize }: ServedMethod,
  call: object,
  end: (answer: Partial<flotillapb.CommandAnswer>) => void,
): void {
  handler(call, (error, response) => {
    if (error === null) end(answerOf(response, serialize));
    else end({ code: error.code ?? status.UNKNOWN, details: error.details ?? '' });
  });
}

function answerOf(response: unknown, serialize: ServedMethod['serialize']): Partial<flotillapb.CommandAnswer> {
  let bytes: Uint8Array;
  try {
    bytes = serialize(response);
  } catch (error) {
    return statusOf(error);
  }
  if (bytes.length <= maxAnswerBytes) return { response: bytes };
  return { code: status.RESOURCE_EXHAUSTED, details: `the answer has ${bytes.length} bytes; ask for less at a time` };
}
