import { type Call, type Http2Stream, timeoutMsOf } from '@flotilla/rpc/server';
import type { Timers } from '@flotilla/runtime';
import type { Identity } from '@flotilla/security';
import { EtcdError, grpcCode } from '../etcd-error.ts';
import type { ConnectedClient } from './connected-client.ts';

/** Why a call ends whose stream has closed. */
export const callerGone = new EtcdError(grpcCode.cancelled, 'context canceled');
const deadlineExceeded = { code: grpcCode.deadlineExceeded, message: 'context deadline exceeded' };

/** The call on a stream; its abort signal is created on first use. */
export class GrpcCall implements Call {
  readonly identity: Identity | undefined;
  readonly commonName: string | undefined;
  readonly token: string | undefined;
  readonly #stream: Http2Stream;
  #gone: AbortController | undefined;

  /** Ends the stream when the call's deadline passes: a client that is paused or cut off cannot cancel the call itself. */
  constructor(stream: Http2Stream, client: ConnectedClient, timers: Pick<Timers, 'after'>) {
    const { headers } = stream;
    this.identity = client.identity;
    this.commonName = client.commonName;
    this.token = (headers.get('token') ?? headers.get('authorization')) || undefined;
    this.#stream = stream;
    const timeoutMs = timeoutMsOf(headers.get('grpc-timeout'));
    if (timeoutMs === undefined) return;
    const timer = timers.after(timeoutMs, () => {
      stream.finish(deadlineExceeded);
      // An answer may still wait for the client's window.
      stream.reset();
    });
    stream.whenClosed(() => timer.cancel());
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
