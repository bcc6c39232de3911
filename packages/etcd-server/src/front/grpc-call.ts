import { type Call, type Http2Stream, timeoutMsOf } from '@flotilla/rpc/server';
import type { Identity } from '@flotilla/security';
import { EtcdError, grpcCode } from '../etcd-error.ts';
import type { ConnectedClient } from './connected-client.ts';

/** Why a call ends whose stream has closed. */
export const callerGone = new EtcdError(grpcCode.cancelled, 'context canceled');

/** The call on a stream; its abort signal is created on first use. */
export class GrpcCall implements Call {
  readonly address: string | undefined;
  readonly identity: Identity | undefined;
  readonly commonName: string | undefined;
  readonly token: string | undefined;
  readonly connection: object;
  readonly #stream: Http2Stream;
  #gone: AbortController | undefined;

  constructor(stream: Http2Stream, client: ConnectedClient) {
    const { headers } = stream;
    this.address = client.address;
    this.identity = client.identity;
    this.commonName = client.commonName;
    this.token = (headers.get('token') ?? headers.get('authorization')) || undefined;
    this.connection = client;
    this.#stream = stream;
  }

  get timeoutMs(): number {
    return timeoutMsOf(this.#stream.headers.get('grpc-timeout')) ?? Number.POSITIVE_INFINITY;
  }

  isGone(): boolean {
    return this.#stream.isOver;
  }

  get signal(): AbortSignal {
    if (this.#gone === undefined) {
      const gone = new AbortController();
      this.#gone = gone;
      // Every stream closes: a reason that is there already costs no stack trace.
      this.#stream.whenClosed(() => gone.abort(callerGone));
    }
    return this.#gone.signal;
  }
}
