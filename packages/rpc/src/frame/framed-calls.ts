import type { Socket } from 'node:net';
import { callOpening, type MethodDefinition, wholeCallOpening } from '@flotilla/protocol';
import { hostOf, portOf, type Runtime, untilAborted } from '@flotilla/runtime';
import { maxReceivedBytes } from '../limits.ts';
import { CallChannel } from './call-channel.ts';
import {
  type FramedConnection,
  type FramedConnectionEvents,
  greet,
  openFramedConnection,
} from './framed-connection.ts';

/**
 * How a call ended.
 *
 * - `answered`: with the response.
 * - `refused`: the server has ended it with a gRPC status.
 * - `notSent`: there is no connection, or the server does not know calls over frames. Nothing was begun.
 * - `broken`: the call was sent, and no answer came; it may have taken effect.
 */
export type FramedOutcome<Response> =
  | { readonly type: 'answered'; readonly response: Response }
  | { readonly type: 'refused'; readonly code: number; readonly details: string }
  | { readonly type: 'notSent' | 'broken'; readonly cause: unknown };

/** What calls to one address need. */
export interface FramedCallsOptions {
  /** `host:port`. */
  readonly address: string;
  /** The cluster that is meant; undefined while it is not known. */
  readonly clusterId: number | undefined;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** See `FramedConnectionOptions.isPatient`. */
  readonly isPatient?: boolean | undefined;
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'links' | 'timers'>;
}

/** What calls to a process of the same machine need. The kernel reports the end of that process, so its silence is waited out. */
export interface LocalCallsOptions {
  /** A socket that is connected already. */
  readonly socket: Socket;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
}

/** How one call is made. */
export interface FramedCallOptions {
  readonly signal?: AbortSignal | undefined;
  /** The longest that the answer may take, once there is a connection. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Calls to one server over frames alone, as the processes of a shared directory make them. A connection that cannot be made, or is lost, is
 * not made again; a retired one is.
 */
export class FramedCalls {
  readonly #options: FramedCallsOptions | LocalCallsOptions;
  readonly #closing = new AbortController();
  #connecting: Promise<CallChannel | undefined> | undefined;
  /** The latest connection, and the one before it, which may still answer calls. */
  #channels: CallChannel[] = [];
  /** Stays set after an attempt that has failed. */
  #isConnecting = false;

  constructor(options: FramedCallsOptions | LocalCallsOptions) {
    this.#options = options;
  }

  /** Makes a call once. Never rejects. */
  async call<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: FramedCallOptions,
  ): Promise<FramedOutcome<Response>> {
    if ('address' in this.#options && this.#options.runtime.certificates?.place.login !== undefined) {
      return { type: 'notSent', cause: new Error('a login is sent over gRPC') };
    }
    let channel: CallChannel | undefined;
    try {
      this.#closing.signal.throwIfAborted();
      if (this.#channels[0]?.isRetired === true && !this.#isConnecting) this.#connecting = undefined;
      this.#connecting ??= this.#connect();
      // All calls share the connection, so the signal ends only this caller's wait.
      channel = await untilAborted(this.#connecting, options.signal);
    } catch (cause) {
      return { type: 'notSent', cause };
    }
    if (channel === undefined) return { type: 'notSent', cause: new Error('the server knows no calls over frames') };
    const outcome = await channel.call(method, request, options);
    if (outcome.type !== 'refused') return outcome;
    return { type: 'refused', code: outcome.cause.code, details: outcome.cause.details };
  }

  /** Ends the connection; what is under way is `broken`. */
  close(): void {
    this.#closing.abort(new Error('the client was closed'));
    for (const channel of this.#channels) channel.close();
  }

  async #connect(): Promise<CallChannel | undefined> {
    const options = this.#options;
    this.#isConnecting = true;
    const channel = await CallChannel.open((events) => this.#open(events), {
      ...options.runtime,
      isWeak: false,
    });
    if (channel === undefined) return undefined;
    if (this.#closing.signal.aborted) channel.close();
    this.#channels = [channel, ...this.#channels.slice(0, 1)];
    this.#isConnecting = false;
    return channel;
  }

  #open(events: FramedConnectionEvents): Promise<FramedConnection | undefined> {
    const common = { opening: callOpening, maxFrameBytes: maxReceivedBytes, signal: this.#closing.signal };
    if ('socket' in this.#options) {
      const { runtime, socket } = this.#options;
      const never = Number.POSITIVE_INFINITY;
      return greet(
        socket,
        { ...common, clusterId: 0, keepaliveTimeMs: never, keepaliveTimeoutMs: never, runtime },
        events,
      );
    }
    const { address, clusterId = 0, isPatient, keepaliveTimeMs, keepaliveTimeoutMs, runtime } = this.#options;
    const place = { host: hostOf(address), port: portOf(address), clusterId };
    return openFramedConnection(
      { ...common, ...place, opening: wholeCallOpening, isPatient, keepaliveTimeMs, keepaliveTimeoutMs, runtime },
      events,
    );
  }
}
