import { etcdserverpb, WireError } from '@flotilla/protocol';
import type { MachineReader, MachineSubscription } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import { withOwnBytes } from '@flotilla/runtime';
import type { MvccStore } from './mvcc-store.ts';
import type { HistoryEvent } from './recent-history.ts';
import { SinglePiece } from './single-piece.ts';
import { type StepMeter, type Steps, type Turns, weights } from './steps.ts';
import { groupNameOf, WatchGroup } from './watch-group.ts';
import { WatchRangeIndex } from './watch-range-index.ts';
import { WatchSubscription } from './watch-subscription.ts';

/** The parts of the machine that a hub uses. */
export interface WatchHubOptions {
  readonly store: () => MvccStore;
  readonly reader: MachineReader;
  readonly clock: Runtime['clock'];
  readonly turns: Turns;
  readonly pieceBytes: number;
  readonly progressIntervalMs: number;
}

/** The watches of one replica. */
export class WatchHub {
  readonly #options: WatchHubOptions;
  readonly #groups = new Map<string, WatchGroup>();
  readonly #ranges = new WatchRangeIndex();
  readonly #subscriptions = new Set<WatchSubscription>();
  readonly #byId = new Map<bigint, WatchSubscription>();
  /** The groups that the revision which is being committed will wake. */
  #concerned: Set<WatchGroup> | undefined;
  #generation = 0;
  #remindedMs: number;

  constructor(options: WatchHubOptions) {
    this.#options = options;
    this.#remindedMs = options.clock.monotonicMs();
  }

  /** Watches that are open. */
  get size(): number {
    return this.#subscriptions.size;
  }

  /** Opens a watch. For a malformed request, the first piece reports the error and ends the watch. */
  subscribe(payload: Uint8Array): MachineSubscription {
    const request = decodeRequest(payload);
    if (request === undefined) return refusedWatch('the payload is not a request for a watch');
    if (request.key.length === 0) return refusedWatch('a key is empty');
    const name = groupNameOf(request);
    const group = this.#groups.get(name) ?? this.#addGroup(request);
    const subscription = new WatchSubscription(request, group, {
      store: this.#options.store,
      generation: () => this.#generation,
      nowMs: () => this.#options.clock.monotonicMs(),
      closed: (closed) => this.#remove(closed),
    });
    group.size += 1;
    this.#subscriptions.add(subscription);
    if (request.watchId !== 0n) this.#byId.set(request.watchId, subscription);
    return subscription;
  }

  /** Finds the groups that want one of the events. A group that is made between the steps is counted among them, and looks for itself. */
  *concernedBy(events: readonly HistoryEvent[], meter: StepMeter): Steps<Iterable<WatchGroup>> {
    if (this.#groups.size === 0) return [];
    const concerned = new Set<WatchGroup>();
    this.#concerned = concerned;
    for (const event of events) {
      this.#ranges.forEach(event.key, (group) => {
        if (group.wants(event)) concerned.add(group);
      });
      if (meter.spend(weights.encoding)) yield;
    }
    this.#concerned = undefined;
    return concerned;
  }

  /** Has a watch send a piece at once; false when it is not one of this replica's. */
  requestProgress(watchId: bigint): boolean {
    const subscription = this.#byId.get(watchId);
    subscription?.requestProgress();
    return subscription !== undefined;
  }

  /** Sends progress notifications on watches that have been idle for long. */
  tick(): void {
    const now = this.#options.clock.monotonicMs();
    const { progressIntervalMs } = this.#options;
    // Looked at four times as often, so that a watch is at the most a quarter of the interval late.
    if (now - this.#remindedMs < progressIntervalMs / 4) return;
    this.#remindedMs = now;
    this.forgetPieces();
    for (const subscription of this.#subscriptions) subscription.remind(now - progressIntervalMs);
  }

  /** Drops the cached pieces: after a compaction, or once all subscribers have had time to read them. */
  forgetPieces(): void {
    for (const group of this.#groups.values()) group.forgetPieces();
  }

  /** Called when the data have been replaced, while the store is still the old one: waiting watches have seen all of it. */
  beginReset(): void {
    this.#generation += 1;
    this.forgetPieces();
    for (const subscription of this.#subscriptions) subscription.catchUp();
  }

  /** Called once the store is the new one: waiting watches check it for new events. */
  endReset(): void {
    this.#generation += 1;
    this.forgetPieces();
    for (const subscription of this.#subscriptions) subscription.lookAgain();
  }

  close(): void {
    for (const subscription of [...this.#subscriptions]) subscription.close();
  }

  #addGroup(request: etcdserverpb.WatchCreateRequest): WatchGroup {
    const group = new WatchGroup(request, this.#options);
    this.#groups.set(group.name, group);
    this.#ranges.add(group);
    this.#concerned?.add(group);
    return group;
  }

  #remove(subscription: WatchSubscription): void {
    const { group, watchId } = subscription;
    this.#subscriptions.delete(subscription);
    if (this.#byId.get(watchId) === subscription) this.#byId.delete(watchId);
    group.size -= 1;
    if (group.size > 0) return;
    this.#groups.delete(group.name);
    this.#ranges.remove(group);
  }
}

function decodeRequest(payload: Uint8Array): etcdserverpb.WatchCreateRequest | undefined {
  try {
    return withOwnBytes(etcdserverpb.WatchCreateRequest.decode(payload));
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

function refusedWatch(cancelReason: string): MachineSubscription {
  const { WatchResponse } = etcdserverpb;
  return new SinglePiece(WatchResponse.encode(WatchResponse.create({ canceled: true, cancelReason })));
}
