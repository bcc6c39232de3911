import { Metadata, type ServiceError } from '@grpc/grpc-js';
import type { Connecting } from '../cluster-socket.ts';
import { tokenHeader } from '../login-token.ts';
import { openClient } from './cluster-channel.ts';

/** A method as grpc-js wants to know it. */
export interface SingleMethod<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

/** Options of a unary call. */
export interface SingleCallOptions {
  /** Unix time in milliseconds at which it is given up. */
  readonly deadline: number;
  /** The token of a login, for a cluster without certificates. */
  readonly login?: string | undefined;
}

/** How a call has failed: a status of gRPC with its text. */
export type CallFailure = Pick<ServiceError, 'code' | 'details'>;

/** Connects for a single call. Rejects with a `CallFailure`. */
export async function callOnce<Request, Response>(
  address: string,
  connecting: Connecting,
  { path, requestSerialize, responseDeserialize }: SingleMethod<Request, Response>,
  request: Request,
  { deadline, login }: SingleCallOptions,
): Promise<Response> {
  const client = openClient(address, connecting);
  const metadata = new Metadata();
  if (login !== undefined) metadata.set(tokenHeader, login);
  try {
    return await new Promise<Response>((resolve, reject) => {
      const hear = (error: ServiceError | null, response?: Response): void => {
        if (response === undefined) reject(error);
        else resolve(response);
      };
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, metadata, { deadline }, hear);
    });
  } finally {
    client.close();
  }
}
