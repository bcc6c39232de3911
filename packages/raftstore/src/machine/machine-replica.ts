import { dataKey, dataRange, type Engine, userKey, type WriteBatch } from '@flotilla/engine';
import { isKeyInRegion } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { MemberNotes } from './member-notes.ts';
import { type MachineWrite, OpenWrites } from './open-writes.ts';
import { RecentWrites } from './recent-writes.ts';
import type {
  MachineBatch,
  MachineLeadership,
  MachineReader,
  MachineSubscription,
  PreparedCall,
  RegionMachine,
  RegionMachineHost,
  RegionMachineKind,
} from './region-machine.ts';
import { RevocableSubscription } from './revocable-subscription.ts';

/** The machine's keys live where those of users do. */
const family = 'default';

/** A subscription of a replica; `isCutOff` tells that the replica ended it, and that another may go on with it. */
export interface ReplicaSubscription extends MachineSubscription {
  readonly isCutOff: boolean;
}

/** The outcome of a logged call. */
export interface AppliedCall {
  readonly answer: Uint8Array;
  readonly hasWritten: boolean;
  /** Whether the records have to be loaded anew before anything else. */
  readonly isReplaced: boolean;
}

/** The machine of one replica from its load to its close. */
export class MachineReplica {
  readonly kind: RegionMachineKind;
  readonly memberNotes = new MemberNotes();
  readonly recentWrites = new RecentWrites();
  readonly #openWrites = new OpenWrites();
  readonly #machine: RegionMachine;
  readonly #subscriptions = new Set<RevocableSubscription>();
  readonly #loading: Promise<void>;
  #isLoaded = false;
  #isLoading = true;
  #isClosed = false;

  constructor(kind: RegionMachineKind, host: RegionMachineHost) {
    this.kind = kind;
    const getSync = (key: Uint8Array): Uint8Array | undefined => {
      const open = this.#openWrites.find(key);
      return open === undefined ? host.reader.getSync(key) : open.value;
    };
    this.#machine = kind.create({ ...host, reader: { ...host.reader, getSync } });
    this.#loading = this.#machine.load().then(() => {
      this.#isLoaded = true;
    });
    const settle = (): void => {
      this.#isLoading = false;
    };
    // Whoever needs the state hears of a failure; a replica that goes meanwhile needs none.
    this.#loading.then(settle, settle);
  }

  /** Whether it can answer: its state is loaded, and it has not been closed. */
  get isReady(): boolean {
    return this.#isLoaded && !this.#isClosed;
  }

  /** Whether the machine's state is still loading. */
  get isLoading(): boolean {
    return this.#isLoading;
  }

  /** Resolves when the state is loaded. Rejects with why it cannot be. */
  whenLoaded(): Promise<void> {
    return this.#loading;
  }

  get note(): Uint8Array | undefined {
    return this.isReady ? this.#machine.note : undefined;
  }

  /** By how much the replica on a store is known to be fitter to lead than this one. */
  compareFitness(storeId: number): number {
    const [own, other] = [this.note, this.memberNotes.of(storeId)];
    if (own === undefined || other === undefined || this.#machine.fitnessOf === undefined) return 0;
    return this.#machine.fitnessOf(other) - this.#machine.fitnessOf(own);
  }

  prepare(payload: Uint8Array, leadership: MachineLeadership): PreparedCall {
    return this.#machine.prepare?.(payload, leadership) ?? { logged: payload };
  }

  /** Applies a logged call, with its changes added to the store's batch. */
  *apply(payload: Uint8Array, index: number, batch: WriteBatch): Generator<void, AppliedCall, void> {
    assert(this.isReady, 'a machine is loaded before it is called', { machine: this.kind.name });
    const changes = new RangeBatch(this.kind, batch, (write) => {
      this.#openWrites.add(write);
      this.recentWrites.add(index, write);
    });
    const steps = this.#machine.applyInSteps?.(payload, index, changes);
    const answer = steps === undefined ? this.#machine.apply(payload, index, changes) : yield* steps;
    return { answer, hasWritten: changes.count > 0, isReplaced: this.#machine.isReplaced === true };
  }

  written(): void {
    this.#openWrites.clear();
    if (this.isReady) this.#machine.written();
  }

  read(payload: Uint8Array, leadership: MachineLeadership | undefined): Uint8Array {
    assert(this.isReady, 'a machine is loaded before it is read', { machine: this.kind.name });
    return this.#machine.read(payload, leadership);
  }

  tick(leadership: MachineLeadership | undefined): void {
    if (this.isReady) this.#machine.tick(leadership);
  }

  async catchUp(leadership: MachineLeadership, signal: AbortSignal): Promise<void> {
    if (this.isReady) await this.#machine.catchUp?.(leadership, signal);
  }

  beforeStop(leadership: MachineLeadership, signal: AbortSignal): Promise<void> | undefined {
    return this.isReady ? this.#machine.beforeStop?.(leadership, signal) : undefined;
  }

  subscribe(payload: Uint8Array): ReplicaSubscription {
    assert(this.isReady, 'a machine is loaded before it is followed', { machine: this.kind.name });
    const subscription = new RevocableSubscription(this.#machine.subscribe(payload), (self) =>
      this.#subscriptions.delete(self),
    );
    this.#subscriptions.add(subscription);
    return subscription;
  }

  /** Sends subscribers elsewhere. */
  endSubscriptions(): void {
    for (const subscription of [...this.#subscriptions]) subscription.cutOff();
  }

  /** Sends those subscribers elsewhere that wait for changes, which a replica without a leader does not get. */
  endFollowing(): void {
    for (const subscription of [...this.#subscriptions]) if (!subscription.needsNoLeader) subscription.cutOff();
  }

  close(): void {
    if (this.#isClosed) return;
    this.endSubscriptions();
    this.#isClosed = true;
    this.#machine.close();
  }
}

/** Reads the machine's keys from the kv database. */
export function createMachineReader(engine: Engine, { range }: RegionMachineKind): MachineReader {
  return {
    getSync: (key) => engine.getSync(dataKey(family, key)),
    iterate: ({ start, end = range.end }) => withUserKeys(engine.iterate(dataRange(family, start, end))),
  };
}

async function* withUserKeys(
  pages: AsyncIterable<readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]>,
): AsyncGenerator<readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]> {
  for await (const pairs of pages) yield pairs.map(({ key, value }) => ({ key: userKey(family, key), value }));
}

/** The store's batch, as far as the machine's keys reach. */
class RangeBatch implements MachineBatch {
  readonly #kind: RegionMachineKind;
  readonly #batch: WriteBatch;
  readonly #onWrite: (write: MachineWrite) => void;
  count = 0;

  constructor(kind: RegionMachineKind, batch: WriteBatch, onWrite: (write: MachineWrite) => void) {
    this.#onWrite = onWrite;
    this.#kind = kind;
    this.#batch = batch;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#batch.put(this.#place(key), value);
    this.#onWrite({ key, value });
  }

  delete(key: Uint8Array): void {
    this.#batch.delete(this.#place(key));
    this.#onWrite({ key, value: undefined });
  }

  #place(key: Uint8Array): Uint8Array {
    const { name, range } = this.#kind;
    const isOwn = isKeyInRegion(key, { startKey: range.start, endKey: range.end });
    assert(isOwn, 'a machine writes its own keys', { machine: name });
    this.count += 1;
    return dataKey(family, key);
  }
}
