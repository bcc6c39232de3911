import { kvrpcpb } from '@flotilla/protocol';
import { laterOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import { bytesOf } from './change-page.ts';

/** A user who may read only what was granted. */
export interface FeedUser {
  readonly name: string | undefined;
  /** Calls `end` once the user may no longer read the subscription's range. Returns the function that stops this. */
  whileAllowed(end: () => void): () => void;
}

/** The memory that all feeds of a store use, in bytes. */
export interface FeedBudget {
  subscriptions: number;
  unsent: number;
}

/** What an item of a message costs beside its keys and values. */
const itemBytes = 64;

/**
 * What a store has to tell one client. The reader takes all of it at once, when its connection has room. Of a slow reader's changes only so
 * many are kept; for the others a notice says that they are missing, and a later watermark replaces an earlier one.
 */
export class ClientFeed {
  /** Ends each subscription, by its id. */
  readonly subscriptions: Map<number, () => void> = new Map();
  /** Whether the client has opened the stream. */
  isRead = false;
  readonly #limits: TransactionLimits;
  readonly #budget: FeedBudget;
  readonly #onClose: () => void;
  #changes: { readonly change: kvrpcpb.EntryChange; readonly ids: number[] }[] = [];
  readonly #notices = new Map<number, kvrpcpb.FeedNotice>();
  #ended: number[] = [];
  readonly #watermarks = new Map<number, kvrpcpb.Watermark>();
  #bytes = 0;
  #isDue = false;
  #isClosed = false;
  #wake: (() => void) | undefined;

  constructor(limits: TransactionLimits, budget: FeedBudget, onClose: () => void) {
    this.#limits = limits;
    this.#budget = budget;
    this.#onClose = onClose;
  }

  get hasRoom(): boolean {
    return this.#bytes < this.#limits.feedBytes && this.#budget.unsent < this.#limits.allFeedBytes;
  }

  /** Adds a change for a subscription, if there is room. Subscriptions that get the same change one after another share it. */
  addChange(id: number, change: kvrpcpb.EntryChange): boolean {
    if (!this.hasRoom) return false;
    const last = this.#changes.at(-1);
    if (last?.change === change) last.ids.push(id);
    else this.#changes.push({ change, ids: [id] });
    this.#count(last?.change === change ? 8 : itemBytes + bytesOf(change));
    return true;
  }

  addNotice(id: number, source: number, missingUpTo: bigint): void {
    const earlier = this.#notices.get(id);
    if (earlier === undefined) this.#count(itemBytes);
    this.#notices.set(id, { id, source, missingUpTo: laterOf(missingUpTo, earlier?.missingUpTo ?? 0n) });
  }

  addEnd(id: number): void {
    this.#ended.push(id);
    this.#count(itemBytes);
    this.send();
  }

  addWatermark(watermark: kvrpcpb.Watermark): void {
    this.#watermarks.set(watermark.source, watermark);
    this.send();
  }

  /** Lets the reader have what there is, even if that is nothing. */
  send(): void {
    this.#isDue = true;
    this.#wake?.();
  }

  /** The next message; `undefined` once the feed is closed. One call at a time. */
  async next(): Promise<kvrpcpb.FeedMessage | undefined> {
    if (!this.#isDue) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return this.#isClosed ? undefined : this.#take();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const end of [...this.subscriptions.values()]) end();
    this.#take();
    this.send();
    this.#onClose();
  }

  #take(): kvrpcpb.FeedMessage {
    const notices = [...this.#notices.values()];
    const watermarks = [...this.#watermarks.values()];
    const message = kvrpcpb.FeedMessage.create({ changes: this.#changes, notices, ended: this.#ended, watermarks });
    this.#changes = [];
    this.#notices.clear();
    this.#ended = [];
    this.#watermarks.clear();
    this.#count(-this.#bytes);
    this.#isDue = false;
    return message;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#budget.unsent += bytes;
  }
}
