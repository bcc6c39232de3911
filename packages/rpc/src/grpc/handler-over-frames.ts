import { EventEmitter } from 'node:events';
import { Metadata, type MethodDefinition, type ServerUnaryCall, type sendUnaryData } from '@grpc/grpc-js';
import { statusOf } from '../request-error.ts';
import type { BoundMethod } from '../unary-method.ts';
import { clusterHeaders } from './cluster-header.ts';
import { grpcStatus } from './grpc-status.ts';

/** Lets a handler that a program has written for grpc-js answer over frames. It gets the parts of a call that such handlers read. */
export function handlerOverFrames(
  { responseSerialize }: MethodDefinition<unknown, unknown>,
  handler: (call: ServerUnaryCall<unknown, unknown>, callback: sendUnaryData<unknown>) => void,
  from: string,
): BoundMethod {
  return {
    isPaced: false,
    answer: (request, { namedCluster }) =>
      new Promise((resolve, reject) => {
        const metadata = namedCluster === undefined ? new Metadata() : clusterHeaders(Number(namedCluster));
        const call = Object.assign(new EventEmitter(), { request, metadata, getPeer: () => from, cancelled: false });
        try {
          handler(call as unknown as ServerUnaryCall<unknown, unknown>, (error, response) => {
            if (error !== null) reject({ code: error.code ?? grpcStatus.UNKNOWN, details: error.details ?? '' });
            else
              Promise.resolve(response)
                .then(responseSerialize)
                .then(resolve, (cause) => reject(statusOf(cause)));
          });
        } catch (error) {
          reject(statusOf(error));
        }
      }),
  };
}
