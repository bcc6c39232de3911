// The changes that the database has kept, in the order of their versions, are the one order that every call is held against. The log is not
// believed: each commit has to come whole from one run of a call, and each acknowledged run has to be there once.
//
// A position counts commits. The state at position 0 is empty, and commit N leads to the state at position N.
import { ViolationError } from '../violation-error.ts';
import {
  allowsSum,
  type Call,
  countBefore,
  describeCall,
  type History,
  type Moment,
  never,
  type Report,
  type Run,
  type Write,
} from './history.ts';
import { describeAnswer, type Item, isSameValue, type Place, type Shown } from './query.ts';

/** An entry of a state. */
export interface Stored extends Shown {
  readonly version: string;
  /** The position of the commit that has written it. */
  readonly position: number;
  /** The true times between which the entry expires. */
  readonly expiry: { readonly fromMs: number; readonly toMs: number } | undefined;
}

/** The changes of one version. */
export interface Commit {
  readonly position: number;
  readonly version: string;
  readonly changes: (Report & { readonly place: Place })[];
  /** `undefined` for deletions, touches and expiries, which carry no id. */
  author: { readonly call: Call; readonly run: Run } | undefined;
  /** The clients that may have made the commit. */
  suspects: ReadonlySet<string> | 'any';
}

interface Claim {
  readonly call: Call;
  readonly run: Run;
  readonly write: Write;
}

/** Clocks count whole milliseconds, and a machine's wall clock is slewed against its monotonic one. */
export const toleranceMs = 5;

const anyTime = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY };

/** The commits of a history, each with the call that has made it. */
export class CommitLog {
  readonly commits: Commit[] = [];
  readonly #states: (readonly Stored[])[] = [[]];
  readonly #positionsOf = new Map<Place, number[]>();
  readonly #commitOf = new Map<Run, Commit>();
  readonly #hasTrueClocks: boolean;
  /** By the beginning of their calls, the commits with an author, each with the lowest position from there on. */
  #ceilings: { readonly began: Moment; position: number }[] = [];

  /** @throws {ViolationError} unless the changes are exactly what the calls have written. */
  constructor(history: History, hasTrueClocks: boolean) {
    this.#hasTrueClocks = hasTrueClocks;
    const claims = history.calls.flatMap((call) =>
      call.runs.flatMap((run) => run.writes.map((write) => ({ call, run, write }))),
    );
    const claimsById = new Map(claims.map((claim) => [idOf(claim.write), claim]));
    for (const change of history.changes.toSorted(
      (one, other) => Number(one.version > other.version) - Number(one.version < other.version),
    )) {
      const { version } = change;
      if (this.commits.at(-1)?.version !== version)
        this.commits.push({
          position: this.commits.length + 1,
          version,
          changes: [],
          author: undefined,
          suspects: 'any',
        });
      this.commits.at(-1)?.changes.push(change as Commit['changes'][number]);
    }
    for (const commit of this.commits) this.#apply(commit, claimsById);
    for (const call of history.calls) this.#checkKept(call);
    this.#findCeilings();
    this.#findSuspects(claims.filter(({ run }) => !run.writes.some((write) => idOf(write) !== undefined)));
  }

  stateAt(position: number): readonly Stored[] {
    return this.#states[position] as readonly Stored[];
  }

  entryAt(position: number, place: Place): Stored | undefined {
    return this.stateAt(position).find((entry) => entry.place === place);
  }

  commitAt(position: number): Commit {
    return this.commits[position - 1] as Commit;
  }

  commitOf(run: Run | undefined): Commit | undefined {
    return run && this.#commitOf.get(run);
  }

  /** The position of the last commit up to a version. */
  positionOf(version: string): number {
    return countBefore(this.commits, (commit) => commit.version <= version);
  }

  /** The positions of the commits that have changed an entry. */
  changesOf(place: Place): readonly number[] {
    return this.#positionsOf.get(place) ?? [];
  }

  /** The position of the last change of an entry up to a position; 0 if there is none. */
  lastChangeOf(place: Place, upTo: number): number {
    const positions = this.changesOf(place);
    return positions[countBefore(positions, (position) => position <= upTo) - 1] ?? 0;
  }

  /** The first position whose write began after a moment. Nothing that had ended by then can have seen it. */
  ceilingOf(moment: Moment): number {
    const at = countBefore(this.#ceilings, ({ began }) => began.order < moment.order);
    return this.#ceilings[at]?.position ?? this.commits.length + 1;
  }

  /** A commit in words. */
  describe(position: number): string {
    if (position === 0) return 'the empty state';
    const { author, changes, version } = this.commitAt(position);
    return `version ${version} ${describeAnswer(changes)}${author ? ` from ${describeCall(author.call)}` : ''}`;
  }

  #apply(commit: Commit, claims: ReadonlyMap<number | undefined, Claim>): void {
    const { changes, position, version } = commit;
    const state = this.stateAt(position - 1).filter(({ place }) => !changes.some((change) => change.place === place));
    for (const { place, type, value } of changes) {
      const before = this.entryAt(position - 1, place);
      const positions = this.#positionsOf.get(place) ?? [];
      if (positions.at(-1) === position) this.#refuse(commit, 'changes an entry twice');
      this.#positionsOf.set(place, positions);
      positions.push(position);
      if (type !== 'put' && before === undefined) this.#refuse(commit, 'removes an entry that is absent');
      if (type === 'expire' && before?.expiry === undefined) this.#refuse(commit, 'lets a lasting entry expire');
      if (type !== 'put') continue;
      if (isSameValue(value, before?.value)) {
        state.push({ place, value, version, position, expiry: anyTime });
        continue;
      }
      const claim = claims.get(typeof value === 'number' ? value - Number(before?.value ?? 0) : value?.id);
      if (claim === undefined) this.#refuse(commit, 'has a value that nobody has written');
      this.#attribute(commit, claim);
      if (claim.write.type === 'increment' && !allowsSum(Number(value), claim.write.bounds))
        this.#refuse(commit, `lies beyond its bounds ${JSON.stringify(claim.write.bounds)}`);
      state.push({ place, value, version, position, expiry: this.#expiryOf(claim, before) });
    }
    this.#states.push(state);
    if (commit.author !== undefined) this.#checkWhole(commit, commit.author.run);
  }

  #attribute(commit: Commit, { call, run }: Claim): void {
    if (call.outcome === 'failed')
      this.#refuse(commit, `comes from ${describeCall(call)}, which has failed for certain`);
    if (run !== call.runs.at(-1)) this.#refuse(commit, `comes from a run of ${describeCall(call)} that was repeated`);
    if ((this.#commitOf.get(run) ?? commit) !== commit) this.#refuse(commit, `applies ${describeCall(call)} again`);
    if ((commit.author?.run ?? run) !== run) this.#refuse(commit, 'comes from two calls');
    if ((run.version ?? commit.version) !== commit.version) this.#refuse(commit, `was acknowledged as ${run.version}`);
    commit.author = { call, run };
    commit.suspects = new Set([call.client]);
    this.#commitOf.set(run, commit);
  }

  #expiryOf({ call, write }: Claim, before: Stored | undefined): Stored['expiry'] {
    const ttlMs = write.type === 'put' ? write.ttlMs : undefined;
    if (ttlMs === undefined) return undefined;
    if (ttlMs === 'kept') return before?.expiry;
    if (!this.#hasTrueClocks) return anyTime;
    const endedMs = call.outcome === 'ok' ? call.ended.ms : never.ms;
    return { fromMs: call.began.ms + ttlMs - toleranceMs, toMs: endedMs + ttlMs + toleranceMs };
  }

  /** A commit has the last write of its run to each entry, and nothing else. */
  #checkWhole(commit: Commit, { writes }: Run): void {
    const places = writes.map(({ place }) => place ?? commit.changes[0]?.place) as Place[];
    if (commit.changes.some(({ place }) => !places.includes(place)))
      this.#refuse(commit, 'has more than its call wrote');
    for (const [at, write] of writes.entries()) {
      const place = places[at] as Place;
      if (places.lastIndexOf(place) !== at) continue;
      const entry = this.entryAt(commit.position, place);
      const wanted = write.type === 'put' ? write.value : write.type === 'increment' ? write.sum : undefined;
      const isThere = entry?.position === commit.position && (wanted === undefined || isSameValue(wanted, entry.value));
      if (write.type === 'delete' ? entry !== undefined : !isThere)
        this.#refuse(commit, `lacks the ${write.type} of ${place}`);
    }
  }

  #checkKept(call: Call): void {
    const run = call.runs.at(-1);
    if (call.outcome !== 'ok' || run === undefined || this.#commitOf.has(run)) return;
    const { writes } = run;
    const isLeft = (write: Write, at: number) => !writes.slice(at + 1).some(({ place }) => place === write.place);
    if (writes.filter(isLeft).some((write) => idOf(write) !== undefined))
      throw new ViolationError(`lost write: ${describeCall(call)} was acknowledged, and is not in the database`);
  }

  #findCeilings(): void {
    this.#ceilings = this.commits
      .flatMap(({ author, position }) => (author === undefined ? [] : [{ began: author.call.began, position }]))
      .sort((one, other) => one.began.order - other.began.order);
    let lowest = this.commits.length + 1;
    for (const ceiling of this.#ceilings.toReversed()) {
      lowest = Math.min(lowest, ceiling.position);
      ceiling.position = lowest;
    }
  }

  /** Each deletion or touch needs a call of its own that was under way then. The call that ends first is taken first, which spoils no later choice. */
  #findSuspects(claims: readonly Claim[]): void {
    const acknowledged = this.commits.filter(({ author }) => author?.call.outcome === 'ok');
    const causes = claims
      .filter(
        ({ call, run, write }) => (call.outcome !== 'failed' && run === call.runs.at(-1)) || write.type === 'clear',
      )
      .map((claim) => ({
        ...claim,
        floor:
          acknowledged.findLast(({ author }) => (author?.call.ended.order ?? 0) < claim.call.began.order)?.position ??
          0,
        ceiling: this.ceilingOf(claim.call.outcome === 'ok' ? claim.call.ended : never),
        isUsed: false,
      }))
      .sort((one, other) => one.ceiling - other.ceiling);
    for (const commit of this.commits) {
      if (commit.author !== undefined) continue;
      for (const { place, type } of commit.changes) {
        if (type === 'expire') continue;
        const before = this.entryAt(commit.position - 1, place)?.value;
        const possible = causes.filter(
          ({ ceiling, floor, write }) =>
            floor < commit.position && commit.position < ceiling && mayCause(write, place, type, before),
        );
        const cause = possible.find(({ write }) => write.type === 'clear') ?? possible.find(({ isUsed }) => !isUsed);
        if (cause === undefined) this.#refuse(commit, `has no call that could have made it, or applies one again`);
        cause.isUsed = true;
        commit.suspects = new Set(possible.map(({ call }) => call.client));
      }
    }
  }

  #refuse(commit: Commit, text: string): never {
    throw new ViolationError(`commits: ${this.describe(commit.position)} ${text}`);
  }
}

function idOf(write: Write): number | undefined {
  return write.type === 'put' ? write.value.id : write.type === 'increment' ? write.by : undefined;
}

function mayCause(write: Write, place: Place, change: Report['type'], before: Shown['value']): boolean {
  if (write.type === 'clear') {
    const isWithin = write.place <= place && place < write.end;
    return change === 'delete' && isWithin && write.condition?.holds(before as Item) !== false;
  }
  return write.place === place && write.type === (change === 'put' ? 'touch' : 'delete');
}
