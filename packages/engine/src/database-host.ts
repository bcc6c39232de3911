import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { BroadcastChannel, isMainThread } from 'node:worker_threads';
import { unreachable } from '@flotilla/runtime';
import { lockFile } from './directory-lock.ts';
import type { KeyRange } from './engine.ts';
import type { EngineError } from './engine-error.ts';
import { type HostPresence, showPresence } from './host-presence.ts';
import { DamageError } from './integrity/damage.ts';
import { KeptValues, type OldValueSink } from './kept-values.ts';
import type { LevelEngine } from './level-engine.ts';
import { toEngineError } from './level-failure.ts';
import type { PendingOperation } from './pending-writes.ts';
import { type ThreadWatch, watchThreads } from './shared-databases.ts';
import {
  channelOf,
  type GuestMessage,
  type HostMessage,
  keptCell,
  packOperations,
  unpackOperations,
} from './thread-message.ts';

/** Another thread that has the database open. */
interface Guest {
  readonly threadId: number;
  readonly answers: Int32Array;
  readonly views: Map<number, RemoteSink>;
  /** The epochs of its reads that are under way, by the id of the question. */
  readonly reads: Map<number, number>;
}

type Outcome = Omit<HostMessage, 'to' | 'id'>;

/** Collects, for a view in another thread, the values that were replaced, until the view asks for them. */
class RemoteSink implements OldValueSink {
  readonly #known: KeptValues;
  #unsent: PendingOperation[];
  /** What the view is answered once a value that it needs could not be read. */
  loss: HostMessage['error'];
  readonly #counters: Int32Array;

  constructor(ranges: readonly KeyRange[], pending: readonly PendingOperation[], counters: Int32Array) {
    this.#counters = counters;
    this.#known = new KeptValues(ranges);
    this.#unsent = [];
    for (const { key, value } of pending) this.keep(Buffer.from(key), value && Buffer.from(value));
  }

  needs(key: Uint8Array): boolean {
    return this.#known.needs(key);
  }

  keep(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#known.keep(key, undefined);
    this.#unsent.push({ key, value });
    Atomics.add(this.#counters, keptCell, 1);
  }

  lose({ code, message }: EngineError): void {
    this.loss = { code, message };
    Atomics.add(this.#counters, keptCell, 1);
  }

  take(): Uint8Array {
    const packed = packOperations(this.#unsent);
    this.#unsent = [];
    return packed;
  }
}

/** Serves the other threads of the process that have the same database open: see `shared-databases.ts`. */
export class DatabaseHost {
  readonly #engine: LevelEngine;
  readonly #channel: BroadcastChannel;
  readonly #guests = new Map<string, Guest>();
  /** Threads that have ended; what they said before may arrive later. */
  readonly #ended = new Set<number>();
  readonly #threads: ThreadWatch;
  readonly #presence: HostPresence | undefined;
  /** Called when the last guest has gone. Returns the closing of the database, if that begins. */
  onEmpty: (() => Promise<void> | undefined) | undefined;

  constructor(path: string, engine: LevelEngine) {
    this.#engine = engine;
    this.#presence = isMainThread ? undefined : showPresence(join(path, lockFile));
    this.#channel = new BroadcastChannel(channelOf(path));
    this.#channel.onmessage = (event) => this.#handle((event as { data: GuestMessage | HostMessage }).data);
    this.#channel.unref();
    this.#threads = watchThreads((threadId) => {
      this.#ended.add(threadId);
      for (const [name, guest] of this.#guests) if (guest.threadId === threadId) void this.#release(name, guest);
    });
  }

  get hasGuests(): boolean {
    return this.#guests.size > 0;
  }

  /** Makes sure that no thread counts as a guest whose end this thread may have seen. */
  releaseEndedThreads(): void {
    this.#threads.catchUp();
  }

  close(): void {
    this.#threads.stop();
    this.#channel.close();
    if (this.#presence !== undefined) closeSync(this.#presence.descriptor);
  }

  #handle(message: GuestMessage | HostMessage): void {
    if (!('from' in message)) return;
    if (message.type === 'join') {
      this.#join(message);
      return;
    }
    const guest = this.#guests.get(message.from);
    if (guest === undefined) return;
    switch (message.type) {
      case 'openView': {
        const { view, ranges } = message;
        guest.views.set(
          view,
          this.#engine.addSink(ranges, (pending) => new RemoteSink(ranges, pending, guest.answers)),
        );
        return;
      }
      case 'closeView':
        this.#closeView(guest, message.view);
        return;
      case 'beginRead':
        guest.reads.set(message.id, this.#engine.epochs.enter());
        this.#answer(guest, { to: message.from, id: message.id });
        return;
      case 'endRead':
        this.#endRead(guest, message.read);
        return;
      case 'takeKept': {
        const { from, id, view } = message;
        const sink = guest.views.get(view);
        this.#answer(guest, { to: from, id, kept: sink?.take(), error: sink?.loss });
        return;
      }
      case 'get':
        void this.#serve(guest, message, 'reading a key', () => this.#get(message.key));
        return;
      case 'readSlice':
        void this.#serve(guest, message, 'reading a range', async () => {
          const { isLast, pairs } = await this.#engine.currentReader.readSlice(message.options, message.limit);
          return { isLast, pairs: packOperations(pairs) };
        });
        return;
      case 'measure':
        void this.#serve(guest, message, 'measuring a range', async () => ({
          bytes: await this.#engine.approximateSize(message.range),
        }));
        return;
      case 'write':
        void this.#serve(guest, message, 'a write', () => this.#write(message));
        return;
      case 'leave':
        void this.#leave(guest, message);
        return;
      default:
        unreachable(message, 'message of a guest');
    }
  }

  #join({ from, id, threadId, answers }: Extract<GuestMessage, { type: 'join' }>): void {
    if (this.#ended.has(threadId)) return;
    const guest = { threadId, answers, views: new Map(), reads: new Map() };
    this.#guests.set(from, guest);
    this.#answer(guest, { to: from, id, presence: this.#presence });
  }

  /** Answers a question with the outcome of `work`, unless the guest has gone meanwhile, and perhaps the channel with it. */
  async #serve(
    guest: Guest,
    { from, id }: { readonly from: string; readonly id: number },
    what: string,
    work: () => Promise<Outcome>,
  ): Promise<void> {
    const outcome = await work().catch((thrown: unknown): Outcome => {
      const error = toEngineError(thrown, what, this.#engine.path);
      const damage = error instanceof DamageError ? error.damage : undefined;
      return { error: { code: error.code, message: error.message, damage } };
    });
    if (this.#guests.has(from)) this.#answer(guest, { to: from, id, ...outcome });
  }

  async #get(key: Uint8Array): Promise<Outcome> {
    const value = this.#engine.currentReader.getSync(key);
    return value === undefined ? {} : { pairs: packOperations([{ key, value }]) };
  }

  async #write({ operations, sync }: Extract<GuestMessage, { type: 'write' }>): Promise<Outcome> {
    const batch = this.#engine.batch();
    for (const { key, value } of unpackOperations(operations)) {
      if (value === undefined) batch.delete(key);
      else batch.put(key, value);
    }
    await this.#engine.write(batch, { sync, isBulk: true });
    return {};
  }

  async #leave(guest: Guest, { from, id }: Extract<GuestMessage, { type: 'leave' }>): Promise<void> {
    const { name } = this.#channel;
    try {
      await this.#release(from, guest);
    } finally {
      // The host's own channel is closed with the database.
      const channel = new BroadcastChannel(name);
      channel.postMessage({ to: from, id } satisfies HostMessage);
      channel.close();
    }
  }

  #answer(guest: Guest, answer: HostMessage): void {
    this.#channel.postMessage(answer);
    Atomics.add(guest.answers, 0, 1);
    Atomics.notify(guest.answers, 0);
  }

  #endRead(guest: Guest, id: number): void {
    const epoch = guest.reads.get(id);
    if (epoch === undefined) return;
    guest.reads.delete(id);
    this.#engine.epochs.leave(epoch);
  }

  #closeView(guest: Guest, view: number): void {
    const sink = guest.views.get(view);
    if (sink !== undefined) this.#engine.releaseSink(sink);
    guest.views.delete(view);
  }

  /** LevelDB itself closes the snapshots of a thread before that thread is said to have ended. */
  async #release(name: string, guest: Guest): Promise<void> {
    this.#guests.delete(name);
    for (const id of [...guest.reads.keys()]) this.#endRead(guest, id);
    for (const view of [...guest.views.keys()]) this.#closeView(guest, view);
    if (this.#guests.size === 0) await this.onEmpty?.();
  }
}
