import { type LeadHistory, physicalInStretch, type schedulerpb, timeOfPhysical } from '@flotilla/protocol';
import { decodeJson, encodeJson } from './data-layout.ts';

/** A wall clock that differs by more than this from what the monotonic clock lets expect has been set. */
const leastStepMs = 1_000;
/** Within this, the two clocks count as running together. */
const steadyMs = 10;
/** Full milliseconds put physical parts this far ahead for a moment, which is not worth a stretch. */
const leastLeadMs = 2;
const maxStretches = 128;
const maxSkips = 16;
/** The earliest time that a stretch can call unknown. */
const dawnMs = 1;

/** Times that the clock has passed over, by a step forward or while no scheduler ran. */
interface Skip {
  readonly fromMs: number;
  readonly toMs: number;
}

interface StoredLeads {
  readonly stretches: LeadHistory;
  readonly skips: readonly Skip[];
}

/** Both clocks at one moment. */
interface Clocks {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** Where the oracle stands at a moment. */
export interface OracleReading extends Clocks, Pick<schedulerpb.LeadStretch, 'tick' | 'previousTick' | 'standsStill'> {}

/** The stored history; `undefined` where only releases up to 0.5 have written. @throws {SchedulerDataError} */
export function decodeLeadHistory(bytes: Uint8Array | undefined): LeadHistory | undefined {
  return decodeLeads(bytes)?.stretches;
}

function decodeLeads(bytes: Uint8Array | undefined): StoredLeads | undefined {
  return decodeJson(bytes, 'the leads of the timestamps') as StoredLeads | undefined;
}

/**
 * Keeps the history by which a time of the past finds its timestamp. While physical parts follow the clock, the history does not grow.
 *
 * A clock that is set back into times which it had skipped was wrong since the skip, so the commits since then have no known times. The
 * same holds for a clock that is set forward again before it has reached the time from which it was set back.
 *
 * Invariant: the last stretch gives the physical part of the last reading, to within `leastLeadMs`.
 */
export class LeadLog {
  #stretches: LeadHistory;
  #skips: readonly Skip[];
  #isChanged = false;
  /** The last time that the clock of the former oracle is known to have shown. */
  readonly #formerMs: number;
  #last: Clocks | undefined;
  /** When this oracle began the last stretch. */
  #began: Clocks | undefined;

  /** `reachedPhysicalMs` is a physical part that the former oracle had reached. @throws {SchedulerDataError} */
  constructor(bytes: Uint8Array | undefined, reachedPhysicalMs: number) {
    // Without a record, nothing is known of the clocks before.
    const stored = decodeLeads(bytes) ?? { stretches: [], skips: [{ fromMs: dawnMs, toMs: reachedPhysicalMs }] };
    this.#stretches = stored.stretches;
    this.#skips = stored.skips;
    this.#formerMs = timeOfPhysical(stored.stretches, reachedPhysicalMs);
  }

  get history(): LeadHistory {
    return this.#stretches;
  }

  /** Whether there is something that `takeChanged` has not given yet. */
  get isChanged(): boolean {
    return this.#isChanged;
  }

  /** The record to store, if it has changed. */
  takeChanged(): Uint8Array | undefined {
    if (!this.#isChanged) return undefined;
    this.#isChanged = false;
    return encodeJson({ stretches: this.#stretches, skips: this.#skips } satisfies StoredLeads);
  }

  /** Puts the history of the database whose data this one has taken over before its own. */
  inherit(history: LeadHistory): void {
    this.#stretches = [...history, ...this.#stretches];
    this.#isChanged = true;
  }

  /** The physical part to which the last stretch leads; `undefined` unless it moves, and both clocks have run together since it began. */
  steadyPhysicalAt(wallMs: number, monotonicMs: number): number | undefined {
    const stretch = this.#stretches.at(-1);
    if (this.#began === undefined || stretch === undefined || stretch.standsStill) return undefined;
    const isSteady = Math.abs(wallMs - expectedMs(this.#began, monotonicMs)) <= steadyMs;
    return isSteady ? physicalInStretch(stretch, wallMs) : undefined;
  }

  /** Begins a stretch if the last one does not lead to this reading. */
  note(reading: OracleReading): void {
    const { monotonicMs, previousTick, standsStill, tick: physicalMs, wallMs } = reading;
    const isFirst = this.#last === undefined;
    const fromMs = this.#last === undefined ? this.#formerMs : Math.round(expectedMs(this.#last, monotonicMs));
    this.#last = reading;
    let setBackMs = 0;
    let unknownFromMs = 0;
    if (wallMs > fromMs + leastStepMs) {
      unknownFromMs = this.#takeStepForward({ fromMs: Math.max(dawnMs, fromMs), toMs: wallMs }, isFirst);
    } else if (wallMs < fromMs - leastStepMs) {
      setBackMs = fromMs - wallMs;
      unknownFromMs = this.#takeStepBack(wallMs);
    }
    if (setBackMs === 0 && unknownFromMs === 0 && this.#leadsTo(physicalMs, wallMs)) return;
    const stretch = { timeMs: wallMs, tick: physicalMs, previousTick, standsStill, setBackMs, unknownFromMs };
    this.#stretches = withinLimit([...this.#stretches, stretch]);
    this.#began = reading;
    this.#isChanged = true;
  }

  #leadsTo(physicalMs: number, wallMs: number): boolean {
    const stretch = this.#stretches.at(-1);
    if (stretch !== undefined && wallMs < stretch.timeMs) return false;
    const foreseen = stretch === undefined ? wallMs : physicalInStretch(stretch, wallMs);
    return physicalMs === foreseen || (foreseen === wallMs && physicalMs - wallMs <= leastLeadMs);
  }

  /** Returns the time from which on the clock has been behind, or 0. At a start, a step cannot be told from a pause. */
  #takeStepForward(skip: Skip, isStart: boolean): number {
    const worthMs = ({ fromMs, toMs }: Skip): number => toMs - fromMs - Math.max(0, skip.fromMs - toMs);
    const skips = [...this.#skips, skip].filter((one) => worthMs(one) > 0);
    this.#skips = skips.sort((left, right) => worthMs(right) - worthMs(left)).slice(0, maxSkips);
    this.#isChanged = true;
    const back = this.#stretches.findLast(({ setBackMs }) => setBackMs > 0);
    if (back === undefined || (isStart && back.unknownFromMs > 0)) return 0;
    const reachedMs = back.timeMs + back.setBackMs;
    return skip.fromMs < reachedMs && reachedMs <= skip.toMs + leastStepMs ? Math.max(dawnMs, back.timeMs) : 0;
  }

  /** Returns the time from which on the clock has been ahead, or 0 if that is not known. */
  #takeStepBack(wallMs: number): number {
    const undone = this.#skips.filter(({ fromMs, toMs }) => fromMs <= wallMs + leastStepMs && wallMs < toMs);
    this.#skips = this.#skips.filter(({ toMs }) => toMs <= wallMs);
    return undone.length === 0 ? 0 : Math.min(...undone.map(({ fromMs }) => fromMs));
  }
}

/** What the wall clock shows at a monotonic time unless it has been set since `clocks`. */
function expectedMs(clocks: Clocks, monotonicMs: number): number {
  return clocks.wallMs + monotonicMs - clocks.monotonicMs;
}

/** The times of the stretches that go become unknown. */
function withinLimit(stretches: LeadHistory): LeadHistory {
  if (stretches.length <= maxStretches) return stretches;
  return stretches.slice(-maxStretches).map((one, at) => (at === 0 ? { ...one, unknownFromMs: dawnMs } : one));
}
