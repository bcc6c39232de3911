import { asBuffer, commandMethods, commandOpening, flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { type BatchStream, type CallFailure, type Connection, grpcStatus, statusError } from '@flotilla/rpc';
import { type Runtime, type TimerHandle, TransientMap } from '@flotilla/runtime';
import { type AttemptLimits, withinLimits } from './attempt-limits.ts';
import { failedOutcome } from './call-failure.ts';
import type { AttemptFailure, AttemptOutcome, CommandOutcome, OpenCommands } from './store-channels.ts';

/** Carries commands to one store, and their answers back. */
interface CommandLink extends Omit<BatchStream<flotillapb.CommandBatch>, 'cancel'> {
  close(): void;
}

/** A command that waits for its answer. */
export interface PendingCommand extends flotillapb.Command {
  readonly settle: (outcome: CommandOutcome) => void;
  /** The link on which the command was sent. */
  link: CommandLink | undefined;
}

/** The methods that may travel on the stream, by path. */
const methodOfPath = new Map([...commandMethods].map(([number, { path }]) => [path, number]));

const closed: AttemptFailure = { type: 'broken', cause: new Error('the client was closed') };
const ended: AttemptFailure = { type: 'broken', cause: new Error('the store has ended the stream') };
/** A store that has answered within this time is alive. */
const aliveMs = 500;
/** Commands of one turn of the event loop leave as messages of about this size. */
const batchBytes = 1024 * 1024;
/** A store keeps no more commands of one stream waiting. */
const mostGivenUp = 4_096;

/**
 * Requests to one store over one stream: those of one turn of the event loop leave in one message, which costs a small part of
 * what a call each would. The stream is opened when it is first needed, and again after a failure. A program's own server may offer
 * TinyKV's single calls alone, and then gets nothing on the stream again.
 */
export class CommandStream implements OpenCommands<PendingCommand> {
  readonly #connection: Pick<Connection, 'address' | 'batches'>;
  readonly #runtime: Pick<Runtime, 'clock' | 'describeClient' | 'links' | 'timers'>;
  readonly #connectTimeoutMs: number;
  /** In the order of sending. */
  readonly #pending = new TransientMap<number, PendingCommand>();
  #queue: PendingCommand[] = [];
  #link: CommandLink | undefined;
  /** What the next batch on the link tells beside its commands. */
  #givenUp: number[] = [];
  #refusedCalls: number | undefined;
  #heardAtMs = Number.NEGATIVE_INFINITY;
  #isOpening = false;
  /** Runs while commands wait for the stream that is being opened. */
  #patience: TimerHandle | undefined;
  #lastId = 0;
  #isFlushDue = false;
  #isBlocked = false;
  #isHeld = false;
  #isUnsupported = false;
  #isClosed = false;

  constructor(
    connection: Pick<Connection, 'address' | 'batches'>,
    runtime: Pick<Runtime, 'clock' | 'describeClient' | 'links' | 'timers'>,
    connectTimeoutMs: number,
  ) {
    this.#connection = connection;
    this.#runtime = runtime;
    this.#connectTimeoutMs = connectTimeoutMs;
  }

  /** Whether commands leave at once. */
  get isOpen(): boolean {
    return this.#link !== undefined;
  }

  /** Whether the store has answered a moment ago. */
  get isAnswering(): boolean {
    return this.isOpen && this.#runtime.clock.monotonicMs() - this.#heardAtMs < aliveMs;
  }

  /** Has the next batch tell the store of calls that the client has refused for overload. With 0 it tells that calls pile up. */
  noteRefusedCalls(calls: number): void {
    this.#refusedCalls = Math.min((this.#refusedCalls ?? 0) + calls, 2 ** 31);
  }

  takes({ path }: { readonly path: string }): boolean {
    return !this.#isUnsupported && !this.#isClosed && methodOfPath.has(path);
  }

  /** Sends a request once. Never rejects. Returns nothing for what cannot go this way. */
  send<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    limits: AttemptLimits,
  ): Promise<CommandOutcome<Response>> | undefined {
    if (!this.takes(method)) return undefined;
    if (limits.signal.aborted) return Promise.resolve({ type: 'notSent', cause: limits.signal.reason });
    return withinLimits<CommandOutcome<Response>>(this.#runtime, limits, (hear) => {
      const pending = this.start(method, request, hear);
      return () => this.giveUp(pending);
    });
  }

  /** As `begin`, with encoding and decoding, for a method that the stream `takes`. */
  start<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    settle: (outcome: CommandOutcome<Response>) => void,
  ): PendingCommand {
    const name = methodOfPath.get(method.path) as flotillapb.CommandMethod;
    return this.begin(name, method.requestSerialize(request), (outcome) => {
      settle(outcome === 'unsupported' ? outcome : decoded(outcome, method));
    });
  }

  /** Sends an encoded request; `settle` hears once how it ended, unless it is given up. */
  begin(method: flotillapb.CommandMethod, request: Uint8Array, settle: PendingCommand['settle']): PendingCommand {
    this.#lastId += 1;
    const pending: PendingCommand = { id: this.#lastId, method, request, settle, link: undefined };
    this.#pending.set(pending.id, pending);
    this.#queue.push(pending);
    this.#scheduleFlush();
    return pending;
  }

  /** Stops waiting for a command. Returns whether it was sent; `undefined` if it had ended already. */
  giveUp(pending: PendingCommand): boolean | undefined {
    if (!this.#pending.delete(pending.id)) return undefined;
    if (pending.link !== undefined && pending.link === this.#link && this.#givenUp.length < mostGivenUp) {
      this.#givenUp.push(pending.id);
      this.#scheduleFlush();
    }
    return pending.link !== undefined;
  }

  /** Takes nothing more; what is under way is still answered. */
  end(): void {
    this.#isClosed = true;
    if (this.#link !== undefined) this.#flush();
    this.#link?.end();
    this.#refuseQueued(new Error('the stream was ended'));
  }

  /** Sends further commands on a new stream; what is under way is still answered. */
  renew(): void {
    this.#leave(this.#link);
  }

  /** Ends the stream at once. */
  close(): void {
    this.#isClosed = true;
    this.#refuseQueued(closed.cause);
    const links = new Set([this.#link, ...this.#pending.values().map(({ link }) => link)]);
    for (const link of links) this.#fail(link, closed);
    for (const link of links) link?.close();
  }

  #scheduleFlush(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#runtime.timers.defer(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#isHeld || (this.#queue.length === 0 && this.#givenUp.length === 0)) return;
    const sure = this.#runtime.links?.whenSure?.(this.#connection.address);
    this.#isHeld = sure !== undefined;
    if (!this.#isHeld) this.#write();
    void sure?.then(() => {
      this.#isHeld = false;
      // If this asked again, a thread that blocks in every turn would never write.
      this.#write();
    });
  }

  #write(): void {
    if (this.#isBlocked) return;
    const link = this.#link;
    if (link === undefined) {
      this.#givenUp = [];
      if (this.#queue.length > 0) this.#awaitLink();
      return;
    }
    let commands: PendingCommand[] = [];
    let bytes = 0;
    let taken = 0;
    for (const pending of this.#queue) {
      taken += 1;
      // Given up meanwhile.
      if (!this.#pending.has(pending.id)) continue;
      pending.link = link;
      commands.push(pending);
      bytes += pending.request.length;
      if (bytes < batchBytes) continue;
      this.#writeBatch(link, commands);
      commands = [];
      bytes = 0;
      if (this.#isBlocked) break;
    }
    this.#queue = taken === this.#queue.length ? [] : this.#queue.slice(taken);
    if (commands.length > 0 || this.#givenUp.length > 0) this.#writeBatch(link, commands);
  }

  #writeBatch(link: CommandLink, commands: PendingCommand[]): void {
    const givenUp = this.#givenUp.length === 0 ? undefined : { ids: this.#givenUp.splice(0) };
    const refusedCalls = this.#refusedCalls;
    this.#refusedCalls = undefined;
    this.#isBlocked = !link.write(flotillapb.CommandBatch.create({ commands, givenUp, refusedCalls }));
  }

  /** Commands give up a slow store before its handshakes do, so that another store can serve them. */
  #awaitLink(): void {
    const timeoutMs = this.#connectTimeoutMs;
    this.#patience ??= this.#runtime.timers.after(timeoutMs, () => {
      this.#refuseQueued(new Error(`no connection to ${this.#connection.address} within ${timeoutMs} ms`));
    });
    if (!this.#isOpening) void this.#open();
  }

  async #open(): Promise<void> {
    this.#isOpening = true;
    let link: CommandLink | undefined;
    try {
      const { cancel, end, write } = await this.#connection.batches(flotillapb.Commands.run, commandOpening, {
        onMessage: ({ answers, isDraining }) => {
          this.#heardAtMs = this.#runtime.clock.monotonicMs();
          for (const answer of answers) this.#settle(answer);
          if (isDraining) this.#leave(link);
        },
        onDrain: () => {
          if (this.#link !== link) return;
          this.#isBlocked = false;
          this.#flush();
        },
        onRetired: () => this.#leave(link),
        onEnd: (failure) => this.#fail(link, outcomeOf(failure)),
      });
      link = { write, end, close: cancel };
      const client = this.#runtime.describeClient?.();
      if (client !== undefined) write(flotillapb.CommandBatch.create({ commands: [], client }));
    } catch (cause) {
      this.#isOpening = false;
      this.#refuseQueued(cause);
      return;
    }
    this.#isOpening = false;
    this.#stopPatience();
    if (this.#isClosed) link.close();
    else this.#link = link;
    this.#flush();
  }

  #stopPatience(): void {
    this.#patience?.cancel();
    this.#patience = undefined;
  }

  /** Ends the commands that have not been written. */
  #refuseQueued(cause: unknown): void {
    this.#stopPatience();
    for (const { id, settle } of this.#queue.splice(0))
      if (this.#pending.delete(id)) settle({ type: 'notSent', cause });
  }

  /** Sends nothing more on that link; what was sent is still answered there. */
  #leave(link: CommandLink | undefined): void {
    link?.end();
    if (this.#link !== link) return;
    this.#link = undefined;
    this.#isBlocked = false;
    this.#scheduleFlush();
  }

  #settle({ id, code, details, response, waitedMs }: flotillapb.CommandAnswer): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.#pending.delete(id);
    pending.settle(code === grpcStatus.OK ? { type: 'answered', response, waitedMs } : refusal(code, details));
  }

  /** A link is over, and with it the commands that were sent on it and have no answer. */
  #fail(over: CommandLink | undefined, failure: AttemptFailure | 'unsupported'): void {
    const isPresent = this.#link === over;
    if (failure === 'unsupported') this.#isUnsupported = true;
    if (isPresent) {
      this.#link = undefined;
      this.#isBlocked = false;
      this.#queue = [];
    }
    for (const { id, link, settle } of this.#pending.values()) {
      // What has not been sent waited for the present link.
      if (link === undefined ? !isPresent : link !== over) continue;
      this.#pending.delete(id);
      if (failure === 'unsupported' || this.#isUnsupported) settle('unsupported');
      else settle(link === undefined ? { type: 'notSent', cause: failure.cause } : failure);
    }
  }
}

function decoded<Response>(
  outcome: AttemptOutcome<Uint8Array>,
  { responseDeserialize }: Pick<MethodDefinition<unknown, Response>, 'responseDeserialize'>,
): AttemptOutcome<Response> {
  if (outcome.type !== 'answered') return outcome;
  try {
    return { type: 'answered', response: responseDeserialize(asBuffer(outcome.response)), waitedMs: outcome.waitedMs };
  } catch (cause) {
    return { type: 'broken', cause };
  }
}

/** What the end of a stream means for its commands without an answer: `unsupported` when the store takes none this way. */
function outcomeOf(failure: CallFailure | undefined): AttemptFailure | 'unsupported' {
  if (failure === undefined) return ended;
  return failure.type === 'refused' && failure.cause.code === grpcStatus.UNIMPLEMENTED
    ? 'unsupported'
    : failedOutcome(failure);
}

/** A store that is shutting down says that it has not begun with a command. */
function refusal(code: number, details: string): AttemptOutcome<never> {
  const cause = statusError(code, details);
  return code === grpcStatus.UNAVAILABLE ? { type: 'notSent', cause } : failedOutcome({ type: 'refused', cause });
}
