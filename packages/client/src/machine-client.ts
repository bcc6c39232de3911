import { flotillapb } from '@flotilla/protocol';
import { copyBytes, type Runtime } from '@flotilla/runtime';
import { ClosedError } from './client-error.ts';
import { type RawClientConfig, type ReadPreference, resolveRawClientConfig } from './config.ts';
import { answerOf } from './region-call.ts';
import type { RegionCallOptions, RegionRequest } from './region-request.ts';
import { RegionStream } from './region-stream.ts';
import { ReplicaChoice } from './replica-choice.ts';
import { type ClusterReach, createRouting, type Routing } from './routing.ts';

/** The dependencies of a client of a state machine. */
export interface MachineClientOptions extends ClusterReach {
  /** A key of the machine's range: its region has the machine. */
  readonly key: Uint8Array;
  /** `readPreference` is the default for reads and streams that do not give their own. */
  readonly config?: Partial<RawClientConfig>;
  /** Set by a caller that never changes a payload after passing it. Unless set, each payload is copied when the call is made. */
  readonly arePayloadsHandedOver?: boolean | undefined;
  /** Set if each call is a whole call of the program. It then waits in the client while the stores have too much work. */
  readonly areCallsAdmitted?: boolean | undefined;
  /** Set if the machine recognizes a call that it has had before. A call is then sent again when its outcome is unknown. */
  readonly areCallsRepeatable?: boolean | undefined;
}

/** The options of a call of a machine. */
export interface MachineCallOptions extends RegionCallOptions {
  /** Whether the call changes nothing: then it is not logged, and may be sent again. */
  readonly isRead?: boolean | undefined;
  /** Of a read: whether any replica may answer. The answer is as fresh as the leader's. */
  readonly readPreference?: ReadPreference | undefined;
  /** Called for each attempt whose outcome is unknown. */
  readonly onUnknownOutcome?: (() => void) | undefined;
}

/** The options of following a machine. */
export interface MachineStreamOptions {
  /** Ends the stream. */
  readonly signal?: AbortSignal | undefined;
  /** Whether any replica may serve the stream; unless told, the leader is asked first. */
  readonly readPreference?: ReadPreference | undefined;
}

/** The messages of a machine to one follower. */
export interface MachineStream {
  /**
   * The next piece; `undefined` once the machine has ended the stream, and for ever after. Only one call at a time.
   *
   * @throws {ClientError} when the stream was lost: with code `unavailable` or `regionError` a new one, from where the reader
   *   is, may go on at once; before the first piece only after trying for `requestTimeoutMs`.
   */
  next(): Promise<Uint8Array | undefined>;
  close(): void;
}

/**
 * Calls and follows a state machine of the cluster. Every call rejects with a `ClientError` of a stable `code`; a call that is
 * no read and rejects with any code but `outcomeUnknown` certainly took no effect.
 */
export interface MachineClient {
  call(payload: Uint8Array, options?: MachineCallOptions): Promise<Uint8Array>;
  subscribe(payload: Uint8Array, options?: MachineStreamOptions): MachineStream;
  /** Ends the connections and streams; what is under way rejects. */
  close(): Promise<void>;
}

/**
 * A client of one machine of the cluster that `schedulerClient` knows.
 *
 * @throws {RawClientConfigError} with code `invalidConfig`.
 */
export function createMachineClient(options: MachineClientOptions): MachineClient {
  return new RoutingMachineClient(options);
}

class RoutingMachineClient implements MachineClient {
  readonly #key: Uint8Array;
  readonly #runtime: Runtime;
  readonly #config: RawClientConfig;
  readonly #routing: Routing;
  readonly #replicas: ReplicaChoice;
  readonly #own: (payload: Uint8Array) => Uint8Array;
  readonly #areCallsAdmitted: boolean;
  readonly #streams = new Set<RegionStream<flotillapb.MachineSubscribeRequest, flotillapb.MachinePiece>>();

  constructor(options: MachineClientOptions) {
    const { key, runtime } = options;
    const config = resolveRawClientConfig({
      ...options.config,
      retryUnknownWrites: options.areCallsRepeatable === true,
    });
    this.#key = copyBytes(key);
    this.#own = options.arePayloadsHandedOver === true ? (payload) => payload : copyBytes;
    this.#areCallsAdmitted = options.areCallsAdmitted === true;
    this.#runtime = runtime;
    this.#config = config;
    this.#routing = createRouting({ ...options, config });
    this.#replicas = new ReplicaChoice(runtime.clock);
  }

  async call(given: Uint8Array, options: MachineCallOptions = {}): Promise<Uint8Array> {
    const payload = this.#own(given);
    const key = this.#key;
    const { isRead = false, onUnknownOutcome, readPreference } = options;
    const request: RegionRequest<flotillapb.MachineCallRequest, flotillapb.MachineCallResponse> = {
      name: isRead ? 'machine read' : 'machine call',
      key,
      isWrite: !isRead,
      onUnknownOutcome,
      method: flotillapb.Machines.call,
      readPreference,
      build: (context) => flotillapb.MachineCallRequest.create({ context, key, payload, isRead }),
    };
    const { caller } = this.#routing;
    const answer = this.#areCallsAdmitted
      ? caller.admitAndCall(answerOf, request, options)
      : caller.call(request, options);
    return (await answer).response.payload;
  }

  subscribe(given: Uint8Array, { signal, readPreference }: MachineStreamOptions = {}): MachineStream {
    const payload = this.#own(given);
    const key = this.#key;
    const stream = new RegionStream(
      {
        name: 'machine subscription',
        key,
        method: flotillapb.Machines.subscribe,
        build: (context) => flotillapb.MachineSubscribeRequest.create({ context, key, payload }),
      },
      {
        directory: this.#routing.directory,
        channels: this.#routing.channels,
        config: this.#config,
        runtime: this.#runtime,
        replicas: this.#replicas,
        readPreference: readPreference ?? this.#config.readPreference,
        signal,
        onEnd: () => this.#streams.delete(stream),
      },
    );
    this.#streams.add(stream);
    return {
      next: async () => (await stream.next())?.payload,
      close: () => stream.end(),
    };
  }

  async close(): Promise<void> {
    for (const stream of [...this.#streams]) stream.end(new ClosedError('the client was closed'));
    this.#routing.close();
  }
}
