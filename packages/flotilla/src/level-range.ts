import { compareKeys, successorOf } from '@flotilla/region';

/** A range as abstract-level hands it to an implementation. */
export interface LevelRange {
  readonly gt?: Uint8Array;
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly lte?: Uint8Array;
  readonly reverse: boolean;
  /** Negative for no limit. */
  readonly limit: number;
}

/** The keys from `start`, included, to `end`, excluded. */
export interface Bounds {
  readonly start: Uint8Array | undefined;
  readonly end: Uint8Array | undefined;
}

/** Copies the bounds of a range. As everywhere in Level, `gte` wins over `gt`, and `lte` over `lt`. */
export function boundsOf({ gt, gte, lt, lte }: LevelRange): Bounds {
  return {
    start: gte === undefined ? gt && successorOf(gt) : Buffer.from(gte),
    end: lte === undefined ? lt && Buffer.from(lt) : successorOf(lte),
  };
}

/** What an iterator has left to read after a seek. A target outside the bounds leaves nothing. */
export function boundsFrom(target: Uint8Array, { start, end }: Bounds, isReverse: boolean): Bounds {
  const key = Buffer.from(target);
  const isOutside =
    (start !== undefined && compareKeys(key, start) < 0) || (end !== undefined && compareKeys(key, end) >= 0);
  if (isOutside) return { start: key, end: key };
  return isReverse ? { start, end: successorOf(key) } : { start: key, end };
}

/** The limit of a scan for a limit of Level, which has several ways to say that there is none. */
export function limitOf(limit: number): number | undefined {
  return Number.isSafeInteger(limit) && limit >= 0 ? limit : undefined;
}
