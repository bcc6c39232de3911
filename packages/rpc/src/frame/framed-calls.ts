import type { Socket } from 'node:net';
import { asBuffer, callOpening, encodeFrame, flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { hostOf, onceAborted, portOf, type Runtime, type TimerHandle, untilAborted } from '@flotilla/runtime';
import { maxReceivedBytes } from '../limits.ts';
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
  /** Hears of the loss of the connection, unless `close` has ended it. */
  readonly onChange?: ((event: 'lost') => void) | undefined;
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

/** No call has this id, which is not 0 because an empty frame is a sign of life. An answer with it asks the caller to make its next calls over a new connection; releases up to 0.6 ignore it. */
export const retirementId = Number.MAX_SAFE_INTEGER;

type Settle = (outcome: FramedOutcome<Uint8Array>) => void;

/** Calls to one server over a connection of frames. One that cannot be made, or is lost, is not made again; a retired one is. */
export class FramedCalls {
  readonly #options: FramedCallsOptions | LocalCallsOptions;
  readonly #closing = new AbortController();
  readonly #waiting = new Map<number, { readonly settle: Settle; readonly connection: FramedConnection }>();
  #connecting: Promise<FramedConnection | undefined> | undefined;
  /** A retired connection, which still answers the calls that it has. */
  #former: FramedConnection | undefined;
  #lostBy: unknown;
  #lastId = 0;

  constructor(options: FramedCallsOptions | LocalCallsOptions) {
    this.#options = options;
  }

  /** Makes a call once. Never rejects. */
  async call<Request, Response>(
    { path, requestSerialize, responseDeserialize }: MethodDefinition<Request, Response>,
    request: Request,
    { signal, timeoutMs }: FramedCallOptions,
  ): Promise<FramedOutcome<Response>> {
    // A login comes with calls of gRPC.
    if ('address' in this.#options && this.#options.runtime.certificates?.place.login !== undefined) {
      return { type: 'notSent', cause: new Error('a login is sent over gRPC') };
    }
    let connection: FramedConnection | undefined;
    try {
      this.#connecting ??= this.#connect();
      // All calls share the connection, so the signal ends only this caller's wait.
      connection = await untilAborted(this.#connecting, signal);
    } catch (cause) {
      return { type: 'notSent', cause };
    }
    if (connection === undefined) return { type: 'notSent', cause: new Error('the server knows no calls over frames') };
    if (this.#lostBy !== undefined) return { type: 'notSent', cause: this.#lostBy };
    if (signal?.aborted === true) return { type: 'notSent', cause: signal.reason };
    const outcome = await this.#ask(connection, path, requestSerialize(request), { signal, timeoutMs });
    if (outcome.type !== 'answered') return outcome;
    try {
      return { type: 'answered', response: responseDeserialize(asBuffer(outcome.response)) };
    } catch (cause) {
      return { type: 'broken', cause };
    }
  }

  /** Ends the connection; what is under way is `broken`. */
  close(): void {
    const reason = new Error('the client was closed');
    this.#closing.abort(reason);
    void this.#connecting?.then(
      (connection) => connection?.close(),
      () => {},
    );
    this.#former?.close();
    this.#lose(reason);
  }

  async #connect(): Promise<FramedConnection | undefined> {
    let isRetired = false;
    const onRetired = (): void => {
      if (isRetired || this.#closing.signal.aborted) return;
      isRetired = true;
      this.#former = connection;
      this.#connecting = undefined;
    };
    const connection: FramedConnection | undefined = await this.#open({
      onFrame: (payload) => {
        const answer = flotillapb.CommandAnswer.decode(payload);
        if (answer.id === retirementId) onRetired();
        else this.#take(answer);
      },
      onDrain: () => {},
      onRetired,
      onEnd: (cause = new Error('the server has ended the connection')) => {
        if (!isRetired && 'address' in this.#options && !this.#closing.signal.aborted) this.#options.onChange?.('lost');
        this.#lose(cause, isRetired ? connection : undefined);
      },
    });
    return connection;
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
      { ...common, ...place, isPatient, keepaliveTimeMs, keepaliveTimeoutMs, runtime },
      events,
    );
  }

  #ask(
    connection: FramedConnection,
    path: string,
    request: Uint8Array,
    { signal, timeoutMs }: FramedCallOptions,
  ): Promise<FramedOutcome<Uint8Array>> {
    return new Promise((resolve) => {
      this.#lastId += 1;
      const id = this.#lastId;
      let timer: TimerHandle | undefined;
      const settle: Settle = (outcome) => {
        this.#waiting.delete(id);
        timer?.cancel();
        signal?.removeEventListener('abort', giveUp);
        resolve(outcome);
      };
      const giveUp = (): void => {
        settle({ type: 'broken', cause: signal?.reason ?? new Error(`no answer in ${timeoutMs} ms`) });
      };
      this.#waiting.set(id, { settle, connection });
      onceAborted(signal, giveUp);
      if (timeoutMs !== undefined) timer = this.#options.runtime.timers.after(timeoutMs, giveUp);
      connection.write(encodeFrame(flotillapb.Call, { id, path, request }));
    });
  }

  #take({ id, code, details, response }: flotillapb.CommandAnswer): void {
    this.#waiting.get(id)?.settle(code === 0 ? { type: 'answered', response } : { type: 'refused', code, details });
  }

  /** Ends the calls of a retired connection, or else all calls. */
  #lose(cause: unknown, retired?: FramedConnection): void {
    if (retired === undefined) this.#lostBy ??= cause;
    for (const { connection, settle } of [...this.#waiting.values()]) {
      if (connection === (retired ?? connection)) settle({ type: 'broken', cause });
    }
  }
}
