// A command takes effect once because its request carries the client's id and a serial, by which an instance finds the receipt of an earlier attempt.
// Receipts expire by the group's time. So a command also carries a time of the group from before its first attempt, and the group refuses it
// once receipts of that time may be gone. No clock of a client has a part in that.
import {
  CancelledError,
  type ClientError,
  ClosedError,
  createMachineClient,
  DeadlineExceededError,
  InvalidArgumentError,
  type MachineClient,
  OutcomeUnknownError,
  UnavailableError,
} from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import { machinepb } from '@flotilla/protocol';
import { groupRange } from '@flotilla/region';
import {
  crc32c,
  Deadline,
  type DeadlineErrors,
  FlotillaError,
  pauseAfter,
  retryPolicies,
  untilAborted,
} from '@flotilla/runtime';
import { ClusterVersionTracker } from '@flotilla/scheduler-client';
import { limits } from '../limits.ts';
import { CommandBatches, type Destination, type PendingCommand } from './command-batches.ts';
import { errorOfThrown, MachineError } from './machine-error.ts';

const { Answer, Outcome, Request, RequestType } = machinepb;

/** The dependencies of the calls of machines. */
export interface MachineCallerOptions extends ClusterReach {
  /** The default timeout of calls. */
  readonly timeoutMs: number;
  readonly maxWaitMs?: number | undefined;
}

/** A request to one instance. */
interface InstanceCall extends Destination {
  /** Begins the messages of errors. */
  readonly subject: string;
  readonly request: Pick<machinepb.Request, 'calls' | 'id' | 'type'>;
}

interface Group {
  readonly client: MachineClient;
  /** The latest time that the group has told, and until when it is recent by this client's monotonic clock. */
  time: number;
  recentUntilMs: number;
  /** For each instance, the serials of the requests under way, in rising order. */
  readonly serials: Map<string, Set<number>>;
}

const feature = 'machines';

type CallTime = Deadline<ClientError>;

const deadlineErrors: DeadlineErrors<ClientError> = {
  timeout: (limitMs) => new DeadlineExceededError(`the call was not done within ${Math.round(limitMs)} ms`),
  cancelled: (cause) => new CancelledError('the caller gave up', { cause }),
};

/** Sends the calls of one database to the groups of programs' machines. */
export class MachineCaller {
  readonly #options: MachineCallerOptions;
  readonly #clusterVersion: ClusterVersionTracker;
  readonly #id: string;
  /** By the names of the machines. */
  readonly #groupCounts = new Map<string, number>();
  readonly #groups = new Map<string, Group>();
  readonly #closing = new AbortController();
  readonly #batches: CommandBatches;
  #serial = 0;

  constructor(options: MachineCallerOptions) {
    const { runtime, schedulerClient } = options;
    this.#options = options;
    this.#batches = new CommandBatches(
      runtime.timers,
      (destination, commands) => void this.#sendBatch(destination, commands),
    );
    this.#clusterVersion = new ClusterVersionTracker(schedulerClient, runtime);
    const id = Buffer.from(Array.from({ length: 12 }, () => runtime.random.integer(0, 256)));
    runtime.fillSecurely?.(id);
    this.#id = id.toString('base64');
  }

  /** Resolves with the result of a command or a deletion. */
  command(destination: Destination, call: machinepb.Call): Promise<Uint8Array> {
    return this.#batches
      .add(destination, call)
      .then((answer) => resultOf(answer, { subject: `${destination.machine}.${call.name}` }));
  }

  /** Settles each of the commands. */
  async #sendBatch(destination: Destination, commands: readonly PendingCommand[]): Promise<void> {
    using time = this.#timeOf(destination);
    let left = commands;
    try {
      while (left.length > 0) {
        const results = await this.#runOnce(
          callOf(
            destination,
            RequestType.Commands,
            left.map(({ call }) => call),
          ),
          time,
        );
        for (const [place, result] of results.entries()) left[place]?.resolve(result);
        left = left.slice(results.length);
      }
    } catch (error) {
      for (const { reject } of left) reject(error);
    }
  }

  /** Resolves with the answers to the first commands of a request, of which there is one at least. The others have not run. */
  async #runOnce(call: InstanceCall, time: CallTime): Promise<readonly machinepb.Answer[]> {
    const group = await this.#groupOf(call, time);
    const { id } = call.request;
    const serial = ++this.#serial;
    const serials = group.serials.getOrInsertComputed(id, () => new Set()).add(serial);
    let isInDoubt = false;
    const onUnknownOutcome = (): void => {
      isInDoubt = true;
    };
    try {
      for (;;) {
        if (this.#nowMs() >= group.recentUntilMs) await this.#describe(group, call, time);
        const floor = serials.values().next().value as number;
        const request = { ...call.request, client: this.#id, serial, floor, since: group.time };
        const answer = await this.#ask(group, request, call, time, onUnknownOutcome);
        if (answer.outcome === Outcome.Done) return answer.results;
        if (answer.outcome !== Outcome.Stale || isInDoubt) throw errorOf(answer, call);
        group.recentUntilMs = 0;
      }
    } catch (cause) {
      if (cause instanceof OutcomeUnknownError || !isInDoubt) throw cause;
      const text = `${call.subject}: the command may or may not have taken effect: ${(cause as Error).message}`;
      throw new OutcomeUnknownError(text, { cause });
    } finally {
      serials.delete(serial);
      if (serials.size === 0) group.serials.delete(id);
    }
  }

  /** Resolves with the result of a query. */
  async query(destination: Destination, query: machinepb.Call): Promise<Uint8Array> {
    const call = callOf(destination, RequestType.Query, [query]);
    using time = this.#timeOf(call);
    return resultOf(await this.#ask(await this.#groupOf(call, time), call.request, call, time), call);
  }

  /** The present result of a query, and then each changed one. It ends when the signal aborts, and waits for the cluster without a limit. */
  async *watch(
    destination: Destination & { readonly signal: AbortSignal },
    query: machinepb.Call,
  ): AsyncGenerator<Uint8Array, void> {
    const { signal } = destination;
    const call = callOf(destination, RequestType.Query, [query]);
    let latest: Uint8Array | undefined;
    for (let failures = 0; !signal.aborted; failures += 1) {
      try {
        using time = this.#timeOf({ ...call, timeoutMs: undefined });
        if (failures > 0) await this.#pause(failures, time);
        for await (const result of this.#follow(call, time)) {
          failures = 0;
          if (latest !== undefined && Buffer.compare(latest, result) === 0) continue;
          latest = result;
          yield result;
        }
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof FlotillaError) || !error.isRetryable) throw error;
      }
    }
  }

  /** What is under way rejects. */
  async close(): Promise<void> {
    this.#closing.abort(new ClosedError('the database was closed'));
    await Promise.all([...this.#groups.values()].map(({ client }) => client.close()));
  }

  /** Any replica may serve the stream, so a linearizable query first tells how far that replica has to be. */
  async *#follow(call: InstanceCall, time: CallTime): AsyncGenerator<Uint8Array, void> {
    const group = await this.#groupOf(call, time);
    const present = await this.#ask(group, call.request, call, time);
    resultOf(present, call);
    time.dispose();
    const request = Request.create({ ...call.request, sequence: present.group?.sequence ?? 0 });
    const stream = group.client.subscribe(Request.encode(request), { signal: call.signal });
    try {
      for (let piece = await stream.next(); piece !== undefined; piece = await stream.next()) {
        const answer = Answer.decode(piece);
        if (answer.outcome !== Outcome.Nothing) yield resultOf(answer, call);
      }
    } finally {
      stream.close();
    }
  }

  /** The first group of a machine tells how many there are. */
  async #groupOf(call: InstanceCall, time: CallTime): Promise<Group> {
    const { groups: defined, machine, request } = call;
    this.#closing.signal.throwIfAborted();
    if (call.signal?.aborted === true) throw time.ended;
    let groups = this.#groupCounts.get(machine);
    if (groups === undefined) {
      const required = this.#clusterVersion.require(feature);
      if (required !== undefined) await untilAborted(required, time.signal);
      groups = (await this.#describe(this.#group(machine, 0), call, time)).groups;
      this.#groupCounts.set(machine, groups);
    }
    if (defined !== undefined && defined !== groups) {
      const text = `the definition has groups: ${defined}, and the machine began with ${groups}, which cannot change`;
      throw new InvalidArgumentError(`${call.subject}: ${text}`);
    }
    return this.#group(machine, groups === 1 ? 0 : crc32c(request.id) % groups);
  }

  #group(name: string, number: number): Group {
    this.#closing.signal.throwIfAborted();
    return this.#groups.getOrInsertComputed(`${name} ${number}`, () => {
      const { maxWaitMs, timeoutMs, ...reach } = this.#options;
      const client = createMachineClient({
        ...reach,
        key: groupRange({ name, number }).startKey,
        config: { requestTimeoutMs: timeoutMs, maxWaitMs },
        areCallsAdmitted: true,
        areCallsRepeatable: true,
        arePayloadsHandedOver: true,
      });
      return { client, time: 0, recentUntilMs: 0, serials: new Map() };
    });
  }

  async #describe(group: Group, call: InstanceCall, time: CallTime): Promise<machinepb.GroupRecord> {
    const isForCommand = call.request.type !== RequestType.Query;
    const request = { type: RequestType.Describe, id: call.request.id, isForCommand };
    const answer = await this.#ask(group, request, call, time).catch((cause: unknown) => {
      // This request is logged, but changes nothing that the caller could see.
      if (!(cause instanceof OutcomeUnknownError)) throw cause;
      throw time.endedBy === 'timeout' || time.ended === undefined
        ? new UnavailableError(`${call.subject}: the machine's leader does not answer`, { cause })
        : time.ended;
    });
    resultOf(answer, call);
    if (isForCommand) this.#noteTime(group, answer);
    return answer.group as machinepb.GroupRecord;
  }

  /** Sends a request until the answer is another than to try later. */
  async #ask(
    group: Group,
    request: Partial<machinepb.Request>,
    call: InstanceCall,
    time: CallTime,
    onUnknownOutcome?: () => void,
  ): Promise<machinepb.Answer> {
    const payload = Request.encode(Request.create(request));
    const isRead = request.type === RequestType.Query;
    for (let failures = 1; ; failures += 1) {
      const options = { isRead, onUnknownOutcome, signal: call.signal, timeoutMs: time.remainingMs };
      const answer = Answer.decode(await group.client.call(payload, options));
      const { outcome } = answer;
      if (outcome === Outcome.Done && onUnknownOutcome !== undefined) this.#noteTime(group, answer);
      if (outcome !== Outcome.Later) return answer;
      try {
        await this.#pause(failures, time);
      } catch (ended) {
        if (time.endedBy === 'timeout') return answer;
        throw ended;
      }
    }
  }

  #noteTime(group: Group, answer: machinepb.Answer): void {
    group.time = Math.max(group.time, answer.group?.time ?? 0);
    group.recentUntilMs = this.#nowMs() + limits.recentMs;
  }

  #pause(failures: number, time: CallTime): Promise<void> {
    return pauseAfter(this.#options.runtime, retryPolicies.call, failures, time.signal);
  }

  #timeOf({ signal, timeoutMs = this.#options.timeoutMs }: Destination): CallTime {
    return new Deadline(this.#options.runtime, { signal, timeoutMs, others: [this.#closing.signal] }, deadlineErrors);
  }

  #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }
}

function callOf(destination: Destination, type: machinepb.RequestType, calls: readonly machinepb.Call[]): InstanceCall {
  const { id, machine } = destination;
  const name = calls[0]?.name;
  const subject = calls.every((call) => call.name === name) ? `${machine}.${name}` : machine;
  return { ...destination, subject, request: { type, id, calls } };
}

function resultOf(answer: machinepb.Answer, call: Pick<InstanceCall, 'subject'>): Uint8Array {
  if (answer.outcome === Outcome.Done) return answer.value;
  throw errorOf(answer, call);
}

function errorOf({ outcome, reason, thrown }: machinepb.Answer, { subject }: Pick<InstanceCall, 'subject'>): Error {
  if (thrown !== undefined) return errorOfThrown(subject, thrown);
  const text = `${subject}: ${reason}`;
  if (outcome === Outcome.Invalid) return new InvalidArgumentError(text);
  if (outcome === Outcome.Unusable) return new MachineError('machineUnusable', text);
  return outcome === Outcome.Unknown ? new OutcomeUnknownError(text) : new UnavailableError(text);
}
