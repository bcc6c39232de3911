import { BroadcastChannel, receiveMessageOnPort, threadId } from 'node:worker_threads';
import { createSystemTimers, type TimerHandle } from '@flotilla/runtime';
import { EngineError } from './engine-error.ts';
import { type HostPresence, isPresent } from './host-presence.ts';
import { DamageError } from './integrity/damage.ts';
import { hostOf } from './shared-databases.ts';
import { channelOf, type GuestMessage, type GuestSaying, type HostMessage, keptCell } from './thread-message.ts';

/** How often a guest that waits makes sure that there still is a host. */
const hostCheckIntervalMs = 100;

/** Threads are real, and so is the time in which they answer. */
const timers = createSystemTimers();

interface Question {
  readonly resolve: (answer: HostMessage) => void;
  readonly reject: (error: EngineError) => void;
}

/** Guests of this thread so far, of whichever database. */
let guests = 0;

/**
 * The connection between a guest thread and the thread that hosts its database. A request is answered through this
 * thread's event loop, or while the thread blocks, which a snapshot's `getSync` requires.
 */
export class HostLink {
  /** The id of the host's thread. */
  readonly host: number;
  readonly #path: string;
  readonly #name: string;
  readonly #channel: BroadcastChannel;
  /** How many answers the host has sent, and at `keptCell` how many values it has kept. */
  readonly #answers = new Int32Array(new SharedArrayBuffer(8));
  readonly #questions = new Map<number, Question>();
  #presence: HostPresence | undefined;
  #lastId = 0;
  #watch: TimerHandle | undefined;

  constructor(path: string, host: number) {
    guests += 1;
    this.#path = path;
    this.host = host;
    this.#name = `${threadId}.${guests}`;
    this.#channel = new BroadcastChannel(channelOf(path));
    this.#channel.onmessage = (event) => this.#hear((event as { data: GuestMessage | HostMessage }).data);
    this.#channel.unref();
  }

  /** Changes whenever the host keeps a value for a view of this guest, which is before the value's key changes. */
  get keptCount(): number {
    return Atomics.load(this.#answers, keptCell);
  }

  /** Resolves once the host knows this guest. A host that is still opening the database hears nothing yet, so it is told again. */
  async join(): Promise<void> {
    let join = (): void => {};
    const repeated = timers.every(hostCheckIntervalMs / 10, () => join());
    try {
      const { presence } = await this.ask((id) => {
        const saying: GuestSaying = { type: 'join', id, threadId, answers: this.#answers };
        join = () => this.say(saying);
        return saying;
      });
      // Threads of another runtime than Node may not share their descriptors.
      if (presence !== undefined && isPresent(presence)) this.#presence = presence;
    } finally {
      repeated.cancel();
    }
  }

  /** Resolves once the host no longer counts this guest, and has closed the database if nobody else has it open. */
  async leave(): Promise<void> {
    // The question fails only if the host has gone.
    await this.ask((id) => ({ type: 'leave', id })).catch(() => {});
    this.close();
  }

  /** Ends a link that the host does not count. */
  close(): void {
    this.#channel.close();
    this.#checkHost(true);
  }

  say(saying: GuestSaying): void {
    this.#channel.postMessage({ ...saying, from: this.#name });
  }

  /**
   * `onAnswer` hears the answer at once, even while the thread blocks for a later one.
   *
   * @throws {EngineError} what the host answers, or `engineClosed` when it has gone.
   */
  ask(question: (id: number) => GuestSaying, onAnswer?: (answer: HostMessage) => void): Promise<HostMessage> {
    return new Promise((resolveAsk, reject) => {
      const resolve = (answer: HostMessage): void => {
        onAnswer?.(answer);
        resolveAsk(answer);
      };
      this.#watch ??= timers.every(hostCheckIntervalMs, () => this.#checkHost());
      this.say(question(this.#expect({ resolve, reject })));
    });
  }

  /** Like {@link ask}, but blocks the thread. */
  askSync(question: (id: number) => GuestSaying): HostMessage {
    let found: HostMessage | undefined;
    let failure: EngineError | undefined;
    const resolve = (answer: HostMessage): void => {
      found = answer;
    };
    const reject = (error: EngineError): void => {
      failure = error;
    };
    this.say(question(this.#expect({ resolve, reject })));
    for (;;) {
      const seen = Atomics.load(this.#answers, 0);
      for (;;) {
        const next = receiveMessageOnPort(this.#channel as never);
        if (next === undefined) break;
        this.#hear(next.message as GuestMessage | HostMessage);
      }
      if (found !== undefined) return found;
      if (failure !== undefined) throw failure;
      if (Atomics.wait(this.#answers, 0, seen, hostCheckIntervalMs) === 'timed-out') this.#checkHost();
    }
  }

  #expect(question: Question): number {
    this.#lastId += 1;
    this.#questions.set(this.#lastId, question);
    return this.#lastId;
  }

  #hear(message: GuestMessage | HostMessage): void {
    if (!('to' in message) || message.to !== this.#name) return;
    const { id, error } = message;
    const question = this.#questions.get(id);
    this.#questions.delete(id);
    if (error === undefined) question?.resolve(message);
    else if (error.damage !== undefined) question?.reject(new DamageError(error.damage, this.#path));
    else question?.reject(new EngineError(error.code, error.message));
    this.#rest();
  }

  /** Gives up what the host can no longer answer. */
  #checkHost(isClosed = false): void {
    const isThere = this.#presence === undefined || isPresent(this.#presence);
    if (!isClosed && isThere && hostOf(this.#path) === this.host) return;
    const reason = isClosed ? 'the engine is closed' : 'the thread that had the database open first has ended';
    for (const { reject } of this.#questions.values()) reject(new EngineError('engineClosed', reason, this.#path));
    this.#questions.clear();
    this.#rest();
  }

  #rest(): void {
    if (this.#questions.size > 0) return;
    this.#watch?.cancel();
    this.#watch = undefined;
  }
}
