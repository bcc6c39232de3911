import { etcdserverpb, mvccpb, Writer } from '@flotilla/protocol';
import type { MachineReader } from '@flotilla/raftstore';
import { assert } from '@flotilla/runtime';
import { isInTextRange, type TextRange, textOf, textRangeOf, type Version, versionOf } from './key-index.ts';
import type { MvccStore } from './mvcc-store.ts';
import { headerOf } from './range-read.ts';
import type { HistoryEvent } from './recent-history.ts';
import { parseRecordKey, type RecordPlace, revisionKey } from './record-key.ts';
import { field, joinPieces, nest } from './response-pieces.ts';
import { StepMeter, type Steps, type Turns, weights } from './steps.ts';

/** Changes of interest, up to `next`; without `bytes` there were none. */
export interface WatchPiece {
  readonly bytes: Uint8Array | undefined;
  readonly next: RecordPlace;
}

/** The parts that all groups share. */
export interface WatchSource {
  readonly store: () => MvccStore;
  readonly reader: MachineReader;
  readonly turns: Turns;
  readonly pieceBytes: number;
}

const { WatchCreateRequestFilterType: FilterType } = etcdserverpb;
/** Pieces that are kept for other subscriptions of the group. */
const keptPieces = 8;
const noBytes = new Uint8Array(0);
/** Changes of others that one read of old history passes over, at the most. */
const maxScannedRecords = 10_000;
/** The fields of an `Event`. */
const eventField = { kv: 2, prevKv: 3 } as const;
const deletionType = Writer.create().uint32(8).int32(mvccpb.EventEventType.DELETE).finish();

/** The name of a request's group. Subscriptions with different names cannot share pieces. */
export function groupNameOf(request: etcdserverpb.WatchCreateRequest): string {
  const { filters, prevKv, fragment } = request;
  const flags = `${filters.includes(FilterType.NOPUT)},${filters.includes(FilterType.NODELETE)},${prevKv},${fragment}`;
  return `${flags},${request.key.length},${textOf(request.key)}${textOf(request.rangeEnd)}`;
}

/** A subscription that has read all there is. */
export interface WaitingWatch {
  /** Called with the first revision that has a matching event. */
  wake(revision: number): void;
}

/**
 * The subscriptions with the same request but for where they begin. A piece is made once for all of them that are at the same
 * place, and those that have nothing to read wait here, each with no more than a promise.
 */
export class WatchGroup {
  readonly name: string;
  readonly range: TextRange;
  readonly #source: WatchSource;
  readonly #request: etcdserverpb.WatchCreateRequest;
  readonly #pieces = new Map<string, WatchPiece>();
  /** The pieces that take several turns, while they are being made. */
  readonly #underWay = new Map<string, Promise<WatchPiece>>();
  readonly waiting = new Set<WaitingWatch>();
  /** Subscriptions that are open. */
  size = 0;
  /** No later revision has an event for the group. Without it each of many watches would look through the writes for all others. */
  #lastWanted = Number.POSITIVE_INFINITY;

  constructor(request: etcdserverpb.WatchCreateRequest, source: WatchSource) {
    this.name = groupNameOf(request);
    this.range = textRangeOf(request.key, request.rangeEnd);
    this.#request = request;
    this.#source = source;
  }

  /** Whether the group wants an event whose key is in its range. */
  wants(event: HistoryEvent): boolean {
    return !this.#request.filters.includes(event.version.version === 0 ? FilterType.NODELETE : FilterType.NOPUT);
  }

  /** A revision has something of interest: wakes the subscriptions that wait, there being nothing for them before it. */
  wake(revision: number): void {
    this.#lastWanted = revision;
    for (const subscription of this.waiting) subscription.wake(revision);
  }

  /** Forgets the pieces that were made: once their time is over, or when the data are replaced. */
  forgetPieces(): void {
    this.#pieces.clear();
    this.#lastWanted = Number.POSITIVE_INFINITY;
  }

  /** The next piece from a place that is not compacted; a promise only when it is large, or has to be read from the database. */
  pieceFrom(place: RecordPlace): WatchPiece | Promise<WatchPiece> {
    const name = `${place.revision},${place.sub}`;
    const kept = this.#pieces.get(name) ?? this.#underWay.get(name);
    if (kept !== undefined) return kept;
    if (place.revision < this.#source.store().recent.firstRevision) {
      return this.#oldPiece(place).then((steps) => this.#make(name, place, steps));
    }
    return this.#make(name, place, this.#recentPiece(place));
  }

  #make(name: string, place: RecordPlace, steps: Steps<WatchPiece>): WatchPiece | Promise<WatchPiece> {
    const first = steps.next();
    if (first.done === true) return this.#keep(name, first.value);
    const piece = this.#finish(name, place, steps).finally(() => this.#underWay.delete(name));
    this.#underWay.set(name, piece);
    return piece;
  }

  /** Gives an empty piece once the records that the steps need may be gone. Its readers then find out why. */
  async #finish(name: string, place: RecordPlace, steps: Steps<WatchPiece>): Promise<WatchPiece> {
    const store = this.#source.store();
    for (;;) {
      await this.#source.turns.next();
      const isOvertaken = store !== this.#source.store() || place.revision < store.compactRevision;
      if (this.size === 0 || isOvertaken) return { bytes: undefined, next: place };
      const step = steps.next();
      if (step.done === true) return this.#keep(name, step.value);
    }
  }

  #keep(name: string, piece: WatchPiece): WatchPiece {
    if (piece.bytes === undefined || this.size === 1) return piece;
    const [oldest] = this.#pieces.keys();
    if (this.#pieces.size >= keptPieces && oldest !== undefined) this.#pieces.delete(oldest);
    this.#pieces.set(name, piece);
    return piece;
  }

  *#recentPiece(place: RecordPlace): Steps<WatchPiece> {
    const { recent } = this.#source.store();
    const { lastRevision } = recent;
    const draft = new PieceDraft(place, this.#source.pieceBytes, this.#request.fragment);
    let { revision, sub } = place;
    for (; revision <= lastRevision && revision >= recent.firstRevision; revision += 1, sub = 0) {
      if (revision > this.#lastWanted) return yield* draft.finish(lastRevision + 1);
      for (const { events } = recent.get(revision); sub < events.length; sub += 1) {
        const event = events[sub] as HistoryEvent;
        const isWanted = isInTextRange(event.key, this.range) && this.wants(event);
        if (isWanted && !draft.add(event.version, this.#encode(event))) return yield* draft.finish(undefined);
        if (draft.meter.spend(isWanted ? this.#weightOf(event) : weights.visit)) yield;
      }
    }
    return yield* draft.finish(revision);
  }

  #weightOf({ version, previous }: HistoryEvent): number {
    return weights.encoding + readWeightOf(version) + (this.#request.prevKv ? readWeightOf(previous) : 0);
  }

  /** Reads records up to the revisions that are in memory, or until the piece is full. Resolves with the steps that put it together. */
  async #oldPiece(place: RecordPlace): Promise<Steps<WatchPiece>> {
    const draft = new PieceDraft(place, this.#source.pieceBytes, this.#request.fragment);
    const end = this.#source.store().recent.firstRevision;
    let scanned = 0;
    let last: RecordPlace = { revision: place.revision, sub: place.sub - 1 };
    const range = { start: revisionKey(place), end: revisionKey({ revision: end, sub: 0 }) };
    for await (const pairs of this.#source.reader.iterate(range)) {
      for (const { key, value } of pairs) {
        const parsed = parseRecordKey(key);
        if (parsed?.type !== 'revision') continue;
        this.#checkFollows(last, parsed);
        if (scanned >= maxScannedRecords && parsed.revision > last.revision) return draft.finish(parsed.revision);
        scanned += 1;
        last = parsed;
        const event = this.#oldEvent(parsed, value);
        if (event !== undefined && !draft.add(parsed, this.#encode(event))) return draft.finish(undefined);
      }
    }
    this.#checkFollows(last, { revision: end, sub: 0 });
    return draft.finish(end);
  }

  /**
   * Makes sure that nothing is missing, as it would be while a snapshot replaces the data; what is missing because it was
   * purged is no loss to anybody.
   *
   * @throws {InvariantError} when something is.
   */
  #checkFollows(last: RecordPlace, next: RecordPlace): void {
    const follows =
      next.revision === last.revision
        ? next.sub === last.sub + 1
        : next.revision === last.revision + 1 && next.sub === 0;
    assert(follows || next.revision <= this.#source.store().compactRevision, 'the history has a gap', { last, next });
  }

  #oldEvent(place: RecordPlace, record: Uint8Array): HistoryEvent | undefined {
    const kv = mvccpb.KeyValue.decode(record);
    const key = textOf(kv.key);
    if (!isInTextRange(key, this.range)) return undefined;
    const history = this.#source.store().index.get(key);
    const version = versionOf(place, kv, record.length, record);
    const event = { key, version, previous: history?.before(place) };
    return this.wants(event) ? event : undefined;
  }

  /** The event in parts, so that its records are copied only once. */
  #encode(event: HistoryEvent): Uint8Array[] {
    const store = this.#source.store();
    const { version, previous } = event;
    const parts = nest(eventField.kv, [store.recordOf(version)]);
    if (version.version === 0) parts.unshift(deletionType);
    // Before a compacted revision nobody can tell what was there, purged or not.
    const isKnown = version.revision > store.compactRevision;
    if (this.#request.prevKv && isKnown && previous !== undefined && previous.version > 0) {
      parts.push(...nest(eventField.prevKv, [store.recordOf(previous)]));
    }
    return parts;
  }
}

function readWeightOf(version: Version | undefined): number {
  return version === undefined || version.record !== undefined ? 0 : weights.lookUp + version.bytes;
}

/** A piece that is being filled: whole revisions, or a part of one if that may be. */
class PieceDraft {
  readonly meter = new StepMeter();
  readonly #start: RecordPlace;
  readonly #maxBytes: number;
  readonly #mayCut: boolean;
  readonly #events: { readonly place: RecordPlace; readonly partsEnd: number }[] = [];
  /** The first one is left for the header of the response. */
  readonly #parts: Uint8Array[] = [noBytes];
  #bytes = 0;
  /** Where the last revision begins among the events, and before it how many events there are. */
  #wholeEvents = 0;
  #overflow: RecordPlace | undefined;

  constructor(start: RecordPlace, maxBytes: number, mayCut: boolean) {
    this.#start = start;
    this.#maxBytes = maxBytes;
    this.#mayCut = mayCut;
  }

  /** Adds an event; false when it is not in the piece, and the piece is full. */
  add(place: RecordPlace, parts: readonly Uint8Array[]): boolean {
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    const previous = this.#events.at(-1);
    const isNewRevision = previous !== undefined && previous.place.revision !== place.revision;
    if (isNewRevision) this.#wholeEvents = this.#events.length;
    const isFull = previous !== undefined && this.#bytes + bytes > this.#maxBytes;
    if (isFull && (isNewRevision || this.#wholeEvents > 0 || this.#mayCut)) {
      this.#overflow = place;
      return false;
    }
    this.#events.push({ place, partsEnd: this.#parts.push(...nest(field.events, parts)) });
    this.#bytes += bytes;
    return true;
  }

  /** The piece, which has everything before the revision `end`, or, when it is full, what could be taken in. */
  finish(end: number | undefined): Steps<WatchPiece> {
    const overflow = this.#overflow;
    if (overflow === undefined) {
      return this.#render(this.#events.length, { revision: end ?? this.#start.revision, sub: 0 }, false);
    }
    const isCut = this.#wholeEvents === 0 && this.#events[0]?.place.revision === overflow.revision;
    if (isCut) return this.#render(this.#events.length, overflow, true);
    const isWhole = this.#events.at(-1)?.place.revision !== overflow.revision;
    const count = isWhole ? this.#events.length : this.#wholeEvents;
    return this.#render(count, { revision: overflow.revision, sub: 0 }, false);
  }

  *#render(count: number, next: RecordPlace, isFragment: boolean): Steps<WatchPiece> {
    const last = this.#events[count - 1];
    if (last === undefined) return { bytes: undefined, next };
    const firstPiece = etcdserverpb.WatchResponse.create({ header: headerOf(next.revision - 1), fragment: isFragment });
    this.#parts[0] = etcdserverpb.WatchResponse.encode(firstPiece);
    this.#parts.length = last.partsEnd;
    return { bytes: yield* joinPieces(this.#parts, this.meter), next };
  }
}
