import { EventEmitter } from 'node:events';
import { Metadata, type MethodDefinition, type ServerUnaryCall, type sendUnaryData } from '@grpc/grpc-js';
import { statusOf } from '../request-error.ts';
import type { BoundMethod } from '../unary-method.ts';
import { clusterHeaders } from './cluster-header.ts';
import { endOfFailure } from './handler-call.ts';

/** Lets a handler that a program has written for grpc-js answer over frames. It gets the parts of a call that such handlers read. */
export function handlerOverFrames(
  { path, requestDeserialize, responseSerialize }: MethodDefinition<unknown, unknown>,
  handler: (call: ServerUnaryCall<unknown, unknown>, callback: sendUnaryData<unknown>) => void,
  from: string,
): BoundMethod {
  const facts = { getPeer: () => from, getPath: () => path, getDeadline: () => Number.POSITIVE_INFINITY };
  return {
    isPaced: false,
    answer: (bytes, { namedCluster }) =>
      new Promise((resolve, reject) => {
        const respond: sendUnaryData<unknown> = (error, response, trailers) => {
          if (error) {
            const { code, message: details } = endOfFailure(error);
            reject({ code, details, metadata: trailers ?? error.metadata });
          } else
            Promise.resolve(response)
              .then(responseSerialize)
              .then(resolve, (cause) => reject(statusOf(cause)));
        };
        try {
          const metadata = namedCluster === undefined ? new Metadata() : clusterHeaders(Number(namedCluster));
          const parts = { request: requestDeserialize(bytes), metadata, cancelled: false, sendMetadata: () => {} };
          const call = Object.assign(new EventEmitter(), facts, parts);
          handler(call as unknown as ServerUnaryCall<unknown, unknown>, respond);
        } catch (error) {
          reject(statusOf(error));
        }
      }),
  };
}
