import type { CommitLog } from './commit-log.ts';
import { type Call, countBefore, type History, type Moment, type Run } from './history.ts';
import { collectionOf, collectionsOf, type Place } from './query.ts';

/** A position that a call must not fall behind, and the reason in words. */
export interface Floor {
  readonly position: number;
  readonly reason: () => string;
}

const noFloor: Floor = { position: 0, reason: () => 'nothing' };

/** What was known at each moment: to anybody, of each entry, and to each client. Facts have to be noted in the order of their moments. */
export class Floors {
  readonly #history: History;
  readonly #log: CommitLog;
  readonly #steps = new Map<string, (Floor & { readonly order: number })[]>();

  constructor(history: History, log: CommitLog) {
    this.#history = history;
    this.#log = log;
  }

  /** Notes that somebody knows of a commit. Every later snapshot has it, and every later write has a greater version. */
  noteCommit(at: Moment, floor: Floor): void {
    if (floor.position === 0) return;
    this.#raise('all', at, floor);
    for (const { place } of this.#log.commitAt(floor.position).changes) this.#raise(place, at, floor);
  }

  /** Notes that a client has written an entry, or has seen it. Another client's write brings all earlier commits along. */
  noteEntry(client: string, place: Place, at: Moment, floor: Floor, how: 'written' | 'seen'): void {
    if (floor.position === 0) return;
    this.noteCommit(at, floor);
    this.#raise(`${client} ${place}`, at, floor);
    if (how === 'written')
      for (const scope of [collectionOf(place), 'writes']) this.#raise(`${client} ${scope}`, at, floor);
    const { suspects } = this.#log.commitAt(floor.position);
    if (how === 'seen' && suspects !== 'any' && !suspects.has(client)) this.#raise(`${client} seen`, at, floor);
  }

  /** The latest commit that anybody knew of before a moment. */
  before(moment: Moment): Floor {
    return this.#of('all', moment);
  }

  /** The earliest position that the reads of a run may show. */
  ofReads({ began, client, view }: Call, { reads }: Run): Floor {
    if (view.type === 'snapshot') return this.before(began);
    if (view.type === 'past') return this.before(this.#history.momentAt(view.fromMs));
    const scopes = reads.flatMap(({ query }): readonly string[] =>
      query.type === 'keys' ? query.places : collectionsOf(query),
    );
    if (view.type === 'key') return highest(scopes.map((place) => this.#of(place, began)));
    const known = ['seen', ...scopes, ...(view.hasAllOwnWrites ? ['writes'] : [])];
    return highest([
      this.before(this.#history.momentAt(began.ms - view.maxStaleMs)),
      ...known.map((scope) => this.#of(`${client} ${scope}`, began)),
    ]);
  }

  #of(name: string, moment: Moment): Floor {
    const steps = this.#steps.get(name) ?? [];
    return steps[countBefore(steps, ({ order }) => order < moment.order) - 1] ?? noFloor;
  }

  #raise(name: string, { order }: Moment, floor: Floor): void {
    const steps = this.#steps.get(name) ?? [];
    if (floor.position > (steps.at(-1)?.position ?? 0)) steps.push({ ...floor, order });
    this.#steps.set(name, steps);
  }
}

/** The latest of some floors. */
export function highest(floors: readonly Floor[]): Floor {
  return floors.reduce((most, floor) => (floor.position > most.position ? floor : most), noFloor);
}
