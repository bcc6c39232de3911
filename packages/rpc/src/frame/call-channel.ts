import { asBuffer, encodeFrame, flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { onceAborted, type Timers, TransientMap } from '@flotilla/runtime';
import { type CallLimits, type CallOutcome, statusError } from '../call-outcome.ts';
import type { FramedConnection, FramedConnectionEvents } from './framed-connection.ts';

/** No call has this id, which is not 0 because an empty frame is a sign of life. An answer with it asks the caller to make its next calls over a new connection; releases up to 0.6 ignore it. */
export const retirementId = Number.MAX_SAFE_INTEGER;

/** The options of a `CallChannel`. */
export interface CallChannelOptions {
  /** Whether the connection keeps the process alive only while a call is under way. */
  readonly isWeak: boolean;
  readonly timers: Pick<Timers, 'after'>;
}

/** Single calls over one connection of frames, which is not made again. */
export class CallChannel {
  readonly #options: CallChannelOptions;
  readonly #waiting = new TransientMap<number, (outcome: CallOutcome<Uint8Array>) => void>();
  #connection!: FramedConnection;
  /** `retired` takes no more calls at the server's wish, and `ending` at the owner's. Both still answer the calls that they have. */
  #state: 'open' | 'retired' | 'ending' | 'lost' = 'open';
  #lostBy: unknown;
  #lastId = 0;

  private constructor(options: CallChannelOptions) {
    this.#options = options;
  }

  /** Resolves with `undefined` if `connect` does, and rejects as it does. */
  static async open(
    connect: (events: FramedConnectionEvents) => Promise<FramedConnection | undefined>,
    options: CallChannelOptions,
  ): Promise<CallChannel | undefined> {
    const channel = new CallChannel(options);
    const connection = await connect({
      onFrame: (payload) => channel.#take(flotillapb.CallAnswer.decode(payload)),
      onDrain: () => {},
      onRetired: () => channel.#leave('retired'),
      onEnd: (cause = new Error('the server has ended the connection')) => channel.#lose(cause),
    });
    if (connection === undefined) return undefined;
    channel.#connection = connection;
    channel.#settle();
    return channel;
  }

  /** Whether the connection takes calls. */
  get isOpen(): boolean {
    return this.#state === 'open';
  }

  get isRetired(): boolean {
    return this.#state === 'retired';
  }

  /** Makes a call once. Calls leave in the order in which they are made. Never rejects. */
  call<Request, Response>(
    method: Pick<MethodDefinition<Request, Response>, 'path' | 'requestSerialize' | 'responseDeserialize'>,
    request: Request,
    { signal, timeoutMs }: CallLimits,
  ): Promise<CallOutcome<Response>> {
    const id = this.#lastId + 1;
    let frame: Buffer;
    try {
      signal?.throwIfAborted();
      if (!this.isOpen) throw this.#lostBy ?? new Error('the connection takes no more calls');
      frame = encodeFrame(flotillapb.Call, { id, path: method.path, request: method.requestSerialize(request) });
    } catch (cause) {
      return Promise.resolve({ type: 'notSent', cause });
    }
    this.#lastId = id;
    return new Promise((resolve) => {
      const settle = (outcome: CallOutcome<Uint8Array>): void => {
        this.#waiting.delete(id);
        timer?.cancel();
        signal?.removeEventListener('abort', giveUp);
        resolve(decoded(outcome, method.responseDeserialize));
        this.#settle();
      };
      const giveUp = (): void => {
        settle({ type: 'broken', cause: signal?.reason ?? new Error(`no answer in ${timeoutMs} ms`) });
      };
      const timer = timeoutMs === undefined ? undefined : this.#options.timers.after(timeoutMs, giveUp);
      if (this.#waiting.size === 0 && this.#options.isWeak) this.#connection.keepProcessAlive(true);
      this.#waiting.set(id, settle);
      onceAborted(signal, giveUp);
      this.#connection.write(frame);
    });
  }

  /** Takes no more calls. Those under way end by themselves. */
  end(): void {
    this.#leave('ending');
  }

  /** Takes no more calls, and breaks off those under way. */
  close(): void {
    this.end();
    this.#connection.close();
    this.#lose(new Error('the client was closed'));
  }

  #leave(state: 'retired' | 'ending'): void {
    if (this.#state === 'open' || this.#state === 'retired') this.#state = state;
    this.#settle();
  }

  #settle(): void {
    if (this.#waiting.size > 0) return;
    if (this.#state !== 'open') this.#connection.close();
    else if (this.#options.isWeak) this.#connection.keepProcessAlive(false);
  }

  #take({ code, details, id, isUnbegun, response, trailers }: flotillapb.CallAnswer): void {
    if (id === retirementId) this.#leave('retired');
    else if (code === 0) this.#waiting.get(id)?.({ type: 'answered', response });
    else {
      const cause = statusError(code, details, Object.fromEntries(trailers.map(({ key, value }) => [key, value])));
      this.#waiting.get(id)?.(isUnbegun ? { type: 'notSent', cause } : { type: 'refused', cause });
    }
  }

  #lose(cause: unknown): void {
    if (this.isOpen) this.#state = 'lost';
    this.#lostBy ??= cause;
    for (const settle of this.#waiting.values()) settle({ type: 'broken', cause });
  }
}

function decoded<Response>(
  outcome: CallOutcome<Uint8Array>,
  decode: (bytes: Buffer) => Response,
): CallOutcome<Response> {
  if (outcome.type !== 'answered') return outcome;
  try {
    return { type: 'answered', response: decode(asBuffer(outcome.response)) };
  } catch (cause) {
    return { type: 'broken', cause };
  }
}
