import { addAbortListener } from 'node:events';
import { keyText } from '@flotilla/region';
import type { StoredEntry } from '../stored-entry.ts';
import { AcknowledgedPrefix, type LineTicket, type PrefixState } from './acknowledged-prefix.ts';
import type { InputRecord, LineRange } from './input-record.ts';
import { RepeatedKeys } from './repeated-keys.ts';
import { Slots } from './slots.ts';

/** The outcome of writing one record: acknowledged, refused for good, or not acknowledged before its writer gave up. */
export type WriteOutcome =
  | { readonly type: 'written' }
  | { readonly type: 'refused'; readonly reason: string }
  | { readonly type: 'gaveUp'; readonly cause: unknown };

/** Why a load ended. In each case but `complete`, the prefix says up to where everything is acknowledged. */
export type LoadEnd =
  | { readonly type: 'complete' }
  | { readonly type: 'interrupted' }
  | { readonly type: 'malformed'; readonly lines: LineRange; readonly reason: string; readonly isFatal: boolean }
  | { readonly type: 'gaveUp'; readonly lines: LineRange; readonly cause: unknown };

/** The input, dependencies and limits of a load. */
export interface LoadPlan {
  readonly records: AsyncIterator<InputRecord>;
  /** Where the records begin, and what was dealt with before. */
  readonly start: PrefixState;
  /** Writes one record; never rejects. */
  readonly write: (key: Uint8Array, value: Uint8Array, expiresAt?: Date) => Promise<WriteOutcome>;
  /** The most records being written at once. */
  readonly concurrency: number;
  /** The most bytes of keys and values being written at once; a larger record is written alone. */
  readonly maxBytesUnderWay: number;
  /** The most lines begun beyond the first one that is not acknowledged. */
  readonly maxLinesAhead: number;
  /** Goes on past lines that are no records. */
  readonly skipBad: boolean;
  readonly onSkipped: (lines: LineRange, reason: string) => void;
  /** Ends the load early: no further write starts, and pending writes are awaited. */
  readonly interrupt: AbortSignal;
}

/**
 * Writes the records of an input, many at once.
 *
 * Two records with the same key are written one after the other, in the input's order, so that the last one wins as it
 * would if all were written in turn. At the first line that is no record nothing more is begun, and what was begun before
 * it is waited for: nothing is half written, and the prefix ends before that line.
 */
export class Loader {
  readonly repeatedKeys: RepeatedKeys;
  readonly #plan: LoadPlan;
  readonly #prefix: AcknowledgedPrefix;
  readonly #slots: Slots;
  readonly #keysInFlight = new Map<string, Promise<void>>();
  #records: number;
  #skipped: number;
  #end: LoadEnd | undefined;
  /** Ends the wait for the next record. */
  #wake: ((reason: 'interrupted') => void) | undefined;

  constructor(plan: LoadPlan) {
    this.#plan = plan;
    this.repeatedKeys = new RepeatedKeys(plan.start.records === 0);
    this.#prefix = new AcknowledgedPrefix(plan.start);
    this.#slots = new Slots(plan.concurrency, plan.maxBytesUnderWay);
    this.#records = plan.start.records;
    this.#skipped = plan.start.skipped;
  }

  /** Everything before it is acknowledged or skipped. */
  get prefix(): PrefixState {
    return this.#prefix.state;
  }

  /** Records acknowledged so far, in the prefix or beyond. */
  get records(): number {
    return this.#records;
  }

  /** Lines skipped so far. */
  get skipped(): number {
    return this.#skipped;
  }

  /** Runs the load to its end; once only. */
  async run(): Promise<LoadEnd> {
    using _listening = addAbortListener(this.#plan.interrupt, () => this.#wake?.('interrupted'));
    while (this.#end === undefined) {
      const next = await this.#nextRecord();
      if (next === 'interrupted') this.#stop({ type: 'interrupted' });
      else if (next.done === true) break;
      else await this.#begin(next.value);
    }
    await this.#slots.idle();
    return this.#end ?? { type: 'complete' };
  }

  /** Not a race against one long-lived promise: that would hold a reaction for every line read. */
  #nextRecord(): Promise<IteratorResult<InputRecord> | 'interrupted'> {
    const { records, interrupt } = this.#plan;
    return new Promise((resolve, reject) => {
      this.#wake = resolve;
      if (interrupt.aborted) resolve('interrupted');
      records.next().then(resolve, reject);
    });
  }

  async #begin({ number, firstLine, endOffset, content: parsed }: InputRecord): Promise<void> {
    const ticket = this.#prefix.begin(number, endOffset, firstLine);
    if (parsed.type === 'blank') {
      this.#prefix.settle(ticket, 'blank');
    } else if (parsed.type === 'malformed') {
      this.#reject(ticket, parsed.reason, parsed.isFatal);
    } else {
      const name = keyText(parsed.key);
      const earlier = this.#keysInFlight.get(name);
      if (earlier !== undefined) await earlier;
      const bytes = parsed.key.length + parsed.value.length;
      await this.#slots.take(bytes);
      if (this.#plan.interrupt.aborted) this.#stop({ type: 'interrupted' });
      if (this.#end === undefined) this.#write(ticket, name, parsed);
      else this.#slots.free(bytes);
    }
    if (this.#prefix.ahead >= this.#plan.maxLinesAhead) await this.#slots.idle();
  }

  #write(ticket: LineTicket, name: string, { expiresAt, key, value }: StoredEntry): void {
    const writing = this.#plan.write(key, value, expiresAt).then((outcome) => {
      this.#keysInFlight.delete(name);
      if (outcome.type === 'written') {
        this.#records += 1;
        this.repeatedKeys.note(name, ticket.first);
        this.#prefix.settle(ticket, 'written');
      } else if (outcome.type === 'refused') {
        this.#reject(ticket, outcome.reason);
      } else if (this.#plan.interrupt.aborted) {
        this.#stop({ type: 'interrupted' });
      } else {
        this.#stop({ type: 'gaveUp', lines: ticket, cause: outcome.cause });
      }
      this.#slots.free(key.length + value.length);
    });
    this.#keysInFlight.set(name, writing);
  }

  #reject(ticket: LineTicket, reason: string, isFatal = false): void {
    if (!this.#plan.skipBad || isFatal) {
      this.#stop({ type: 'malformed', lines: ticket, reason, isFatal });
      return;
    }
    this.#skipped += ticket.last - ticket.first + 1;
    this.#prefix.settle(ticket, 'skipped');
    this.#plan.onSkipped(ticket, reason);
  }

  /** Stops the load. Only the first reason is kept, since later failures follow from it. */
  #stop(end: LoadEnd): void {
    this.#end ??= end;
  }
}
