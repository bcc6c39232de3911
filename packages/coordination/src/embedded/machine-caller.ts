import { coordinationpb } from '@flotilla/protocol';
import { type Runtime, retry, retryPolicies, whenAborted } from '@flotilla/runtime';
import { BackendError, isBackendError } from '../backend/backend-error.ts';
import type { CallOptions } from '../backend/coordination-backend.ts';
import type { StepOptions } from '../backend/step-options.ts';
import { encodeRequest } from '../backend/wire-message.ts';
import { readAnswer } from './machine-answer.ts';
import type { MachineCallKind, MachineCallOptions, MachineChannel } from './machine-channel.ts';

type Command = coordinationpb.Command;
type Query = coordinationpb.Query;
type Answer = coordinationpb.Answer;

/** Sends calls over a channel, again when a replica says that it cannot answer yet. */
export class MachineCaller {
  readonly #channel: MachineChannel;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  /** The abort controllers of pending calls. */
  readonly #calls = new Set<AbortController>();
  #isClosed = false;

  constructor(channel: MachineChannel, runtime: Runtime, timeoutMs: number) {
    this.#channel = channel;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
  }

  /** Sends a command and returns the part of the answer that has the command's name. Rejects with a `BackendError`. */
  async command<Name extends keyof Command & keyof Answer>(
    name: Name,
    request: NonNullable<Command[Name]>,
    options: CallOptions,
  ): Promise<NonNullable<Answer[Name]>> {
    const payload = encodeRequest(() =>
      coordinationpb.Command.encode(coordinationpb.Command.create({ [name]: request })),
    );
    return partOf(await this.#call(payload, 'write', options), name);
  }

  /** Sends a query and returns the part of the answer that has the query's name. Rejects with a `BackendError`. */
  async query<Name extends keyof Query & keyof Answer>(
    name: Name,
    request: NonNullable<Query[Name]>,
    options: CallOptions,
    kind: MachineCallKind = 'read',
  ): Promise<NonNullable<Answer[Name]>> {
    return partOf(await this.ask(coordinationpb.Query.create({ [name]: request }), options, kind), name);
  }

  /** Sends a query and returns its successful answer. Rejects with a `BackendError`. */
  ask(query: Query, options: CallOptions, kind: MachineCallKind = 'read'): Promise<Answer> {
    return this.#call(
      encodeRequest(() => coordinationpb.Query.encode(query)),
      kind,
      options,
    );
  }

  /** The store's revision as of now or later. Rejects with a `BackendError`. */
  async revision(options: CallOptions): Promise<bigint> {
    // Everybody may ask this, whatever keys they may read.
    const { header } = await this.query('watchProgress', { watchId: 0n }, options);
    return header?.revision ?? 0n;
  }

  /** Makes pending and later calls reject: with `closed`, or `outcomeUnknown` for a write that was sent. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.abort(closed());
  }

  async #call(payload: Uint8Array, kind: MachineCallKind, options: StepOptions): Promise<Answer> {
    const { signal, timeoutMs: leftMs = this.#timeoutMs, wholeMs: timeoutMs = leftMs } = options;
    if (this.#isClosed) throw closed();
    if (signal?.aborted === true) throw cancelled(signal.reason);
    const sinceMs = this.#runtime.clock.monotonicMs() - (leftMs < timeoutMs ? timeoutMs - leftMs : 0);
    const call = new AbortController();
    const unlisten = whenAborted(signal, () => call.abort(cancelled(signal?.reason)));
    this.#calls.add(call);
    try {
      return await this.#attempt(payload, { kind, signal: call.signal, timeoutMs, sinceMs });
    } finally {
      this.#calls.delete(call);
      unlisten();
    }
  }

  /** `signal` aborts with the error to end with. */
  #attempt(
    payload: Uint8Array,
    options: MachineCallOptions & { readonly signal: AbortSignal; readonly sinceMs: number },
  ): Promise<Answer> {
    const { kind, signal, sinceMs } = options;
    const timeoutMs = sinceMs + options.timeoutMs - this.#runtime.clock.monotonicMs();
    const mayRetry = (error: unknown): boolean => {
      if (signal.aborted && isBackendError(error, 'cancelled')) throw signal.reason;
      return kind !== 'write' && isBackendError(error, 'unavailable');
    };
    const plan = { policy: retryPolicies.change, signal, timeoutMs, mayRetry };
    return retry(this.#runtime, plan, async () => readAnswer(await this.#channel.call(payload, options)));
  }
}

function closed(): BackendError {
  return new BackendError('closed', 'the backend is closed');
}

function cancelled(cause: unknown): BackendError {
  return new BackendError('cancelled', 'the call was given up', { cause });
}

function partOf<Name extends keyof Answer>(answer: Answer, name: Name): NonNullable<Answer[Name]> {
  const part = answer[name];
  if (part === undefined) throw new BackendError('unavailable', 'the answer belongs to another request');
  return part as NonNullable<Answer[Name]>;
}
