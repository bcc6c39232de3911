/** Where keys lie that are granted apart from each other. */
export type KeyArea = 'raw' | 'transactions' | 'coordination' | 'collections';

/** Keys from `start` up to but without `end`; `undefined`: up to the last. */
export interface KeySpan {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** Reading or writing keys. */
interface KeyUse extends KeySpan {
  readonly type: 'keys';
  readonly area: KeyArea;
  readonly access: 'read' | 'write';
}

/** A permission granted to a user. */
export type Grant =
  | KeyUse
  /** To monitor the cluster, but no keys. */
  | { readonly type: 'monitor' }
  /** Everything. */
  | { readonly type: 'admin' };

/** A permission that a request requires. */
export type Demand =
  | Grant
  /** Satisfied by a grant on any key of the area. */
  | { readonly type: 'area'; readonly area: KeyArea }
  /** Satisfied by any grant at all. */
  | { readonly type: 'membership' };

/** The span of a single key. */
export function spanOfKey(key: Uint8Array): KeySpan {
  const end = new Uint8Array(key.length + 1);
  end.set(key);
  return { start: key, end };
}

/** The span of a range of which an empty end is the last key's. */
export function spanOfRange(start: Uint8Array, end: Uint8Array): KeySpan {
  return { start, end: end.length === 0 ? undefined : end };
}

/** All grants of one user. */
export class Rights {
  readonly #isAdmin: boolean;
  readonly #isMonitor: boolean;
  readonly #isMember: boolean;
  /** By area and access, in order and without overlaps. */
  readonly #spans = new Map<string, readonly KeySpan[]>();

  constructor(grants: readonly Grant[]) {
    this.#isAdmin = grants.some(({ type }) => type === 'admin');
    this.#isMonitor = grants.some(({ type }) => type === 'monitor');
    this.#isMember = grants.length > 0;
    const uses = grants.filter((grant) => grant.type === 'keys');
    for (const name of new Set(uses.map(nameOf))) {
      this.#spans.set(name, merge(uses.filter((use) => nameOf(use) === name)));
    }
  }

  allow(demand: Demand): boolean {
    if (this.#isAdmin) return true;
    switch (demand.type) {
      case 'admin':
        return false;
      case 'monitor':
        return this.#isMonitor;
      case 'membership':
        return this.#isMember;
      case 'area':
        // Collections are made of transactions, and their users meet the same locks.
        return this.#uses(demand.area) || (demand.area === 'transactions' && this.#uses('collections'));
      case 'keys':
        return this.#spans.get(nameOf(demand))?.some((span) => holds(span, demand)) === true;
    }
  }

  #uses(area: KeyArea): boolean {
    return this.#spans.has(`${area} read`) || this.#spans.has(`${area} write`);
  }
}

function nameOf({ area, access }: KeyUse): string {
  return `${area} ${access}`;
}

function holds(outer: KeySpan, inner: KeySpan): boolean {
  if (Buffer.compare(outer.start, inner.start) > 0) return false;
  return outer.end === undefined || (inner.end !== undefined && Buffer.compare(inner.end, outer.end) <= 0);
}

/** The spans in order, those that touch as one. */
function merge(spans: readonly KeySpan[]): KeySpan[] {
  const merged: KeySpan[] = [];
  for (const { start, end } of [...spans].sort((left, right) => Buffer.compare(left.start, right.start))) {
    const last = merged.at(-1);
    if (last !== undefined && (last.end === undefined || Buffer.compare(last.end, start) >= 0)) {
      const isWithin = last.end === undefined || (end !== undefined && Buffer.compare(end, last.end) <= 0);
      if (!isWithin) merged[merged.length - 1] = { start: last.start, end };
    } else merged.push({ start, end });
  }
  return merged;
}
