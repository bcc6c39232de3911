// One committer for each region decides every commit that lies in the region alone: single writes, and transactions of one request with their
// patches, preconditions and checked reads.
//
// The commits that come in one turn share a round, unless one of their keys is in use. Those wait in a queue for that key, and share the
// round after. A round latches its keys, fetches timestamps if any commit needs one, decides, and writes one raft command.
import type { kvrpcpb } from '@flotilla/protocol';
import { noteWait } from '@flotilla/runtime';
import type { HeldKeys } from '../latches.ts';
import { type Change, callerHasGone, type RegionSteps } from '../region-steps.ts';
import { GroupCommit, type GroupedWrite } from './group-commit.ts';
import { type Answer, type Commit, Round } from './round.ts';
import { whenStamped } from './step-timestamps.ts';

interface Pending extends GroupedWrite {
  readonly commit: Commit;
  /** When the commit came, by the monotonic clock. */
  readonly sinceMs: number;
  /** Whether `KeyReservations.retryBriefly` has sent the commit. */
  readonly isBehindReservation: boolean;
  readonly resolve: (answer: Answer | Promise<Answer>) => void;
  readonly reject: (error: unknown) => void;
}

/** The committers of one version of a region. A full disk refuses only what adds data, so the other commits have rounds of their own. */
interface Lanes {
  readonly version: number | undefined;
  readonly adding: Committer;
  readonly removing: Committer;
}

const done: Answer = { regionError: undefined };
const answerOf = ({ regionError }: Partial<Answer>): Answer => ({ regionError });

/** The committers of the regions that a store leads. */
export class Committers {
  readonly #steps: RegionSteps;
  readonly #regions = new Map<number, Lanes>();

  constructor(steps: RegionSteps) {
    this.#steps = steps;
  }

  /** The commit has to have passed the region check by itself, since the refusal of a round would hit the commits of other callers too. */
  commit<Outcome extends Answer>(commit: Commit<Outcome>): Promise<Outcome> {
    const { adding, removing } = this.#lanesOf(commit.context);
    return (commit.addsData ? adding : removing).add(commit, false) as Promise<Outcome>;
  }

  /** For a region that the store no longer leads. */
  forget(regionId: number): void {
    this.#regions.delete(regionId);
  }

  #lanesOf({ regionEpoch, regionId }: kvrpcpb.Context): Lanes {
    const known = this.#regions.get(regionId);
    const version = regionEpoch?.version;
    if (known !== undefined && known.version === version) return known;
    const lanes = { version, adding: new Committer(this.#steps), removing: new Committer(this.#steps) };
    this.#regions.set(regionId, lanes);
    return lanes;
  }
}

class Committer {
  readonly #steps: RegionSteps;
  readonly #queues: GroupCommit<Pending>;
  /** The commits of this turn. */
  #gathered: Pending[] = [];

  constructor(steps: RegionSteps) {
    this.#steps = steps;
    this.#queues = new GroupCommit(steps.limits, {
      before: ({ names }) => this.#holderOf(names)?.released(),
      run: (group) =>
        this.#run(
          group.filter((pending) => !this.#refuseIfGone(pending)),
          true,
        ),
    });
  }

  add(commit: Commit, isBehindReservation: boolean): Promise<Answer> {
    const { bytes, names } = commit;
    const sinceMs = this.#steps.runtime.clock.monotonicMs();
    return new Promise((resolve, reject) => {
      const count = this.#gathered.push({ commit, names, bytes, sinceMs, isBehindReservation, resolve, reject });
      // Not `queueMicrotask`, which Jest's fake timers replace.
      if (count === 1) void Promise.resolve().then(() => this.#flush());
    });
  }

  /** A computed timestamp serves a key once. So only the commits that fetch timestamps may share a key and their first round. */
  #flush(): void {
    const gathered = this.#gathered;
    this.#gathered = [];
    const waiting: Pending[] = [];
    const taken = gathered.length > 1 ? new Set<string>() : undefined;
    for (const fetches of [false, true]) {
      const free: Pending[] = [];
      for (const pending of gathered) {
        const { commit, names } = pending;
        if (commit.needsTimestamp !== fetches) continue;
        const isTaken = taken !== undefined && names.some((name) => taken.has(name));
        const isBusy = isTaken || this.#holderOf(names) !== undefined || this.#queues.hasQueueFor(pending);
        (isBusy ? waiting : free).push(pending);
        if (isBusy) noteWait(commit.context);
        if (!fetches) for (const name of names) taken?.add(name);
      }
      while (free.length > 0)
        void this.#run(this.#queues.takeGroup(free), fetches).then((left) => this.#queues.add(left, true));
    }
    this.#queues.add(waiting);
  }

  #holderOf(names: readonly string[]): HeldKeys | undefined {
    const { latches } = this.#steps;
    const name = latches.size === 0 ? undefined : names.find((one) => latches.isHeld(one));
    return name === undefined ? undefined : latches.firstOf(name);
  }

  #refuseIfGone({ commit, resolve, sinceMs }: Pending): boolean {
    const isGone = this.#steps.hasCallerGone(commit.context, sinceMs);
    if (isGone) resolve(commit.refusal(callerHasGone));
    return isGone;
  }

  /** Runs a round, answers its commits, and resolves with those that are left for a later one. Never rejects. */
  async #run(group: readonly Pending[], fetches: boolean): Promise<readonly Pending[]> {
    const [first] = group;
    if (first === undefined) return group;
    const step = new RoundStep(
      this.#steps,
      group.map(({ commit }) => commit),
      fetches,
    );
    try {
      const { regionError } = await this.#steps.change(first.commit, answerOf, step);
      return group.filter((pending, at) => {
        const answer = regionError === undefined ? step.answers[at] : pending.commit.refusal(regionError);
        if (answer !== undefined) this.#answer(pending, answer);
        return answer === undefined;
      });
    } catch (error) {
      // A damaged key fails its own commit, and not its neighbours.
      const failed = group.filter(({ commit }) => step.deciding === undefined || step.deciding === commit);
      for (const { reject } of failed) reject(error);
      return group.filter((pending) => !failed.includes(pending));
    }
  }

  #answer({ commit, isBehindReservation, resolve }: Pending, answer: Answer): void {
    const waits = answer.regionError?.serverIsBusy?.claim !== undefined && !isBehindReservation;
    resolve(
      waits ? this.#steps.reservations.retryBriefly(answer, commit.context, () => this.add(commit, true)) : answer,
    );
  }
}

/** A round as a step of its region. */
class RoundStep implements Change<Answer> {
  readonly keys: readonly Uint8Array[];
  readonly names: readonly string[];
  readonly addsData: boolean;
  readonly heads: Commit['heads'];
  readonly hasEntered = true;
  readonly meetsReservations = true;
  readonly needsSafePoint = true;
  /** `undefined` stands for a commit that is left for a later round. */
  answers: (Answer | undefined)[] = [];
  /** Stays set if that commit's decision throws. */
  deciding: Commit | undefined;
  readonly #steps: RegionSteps;
  readonly #commits: readonly Commit[];
  readonly #fetches: boolean;
  #timestamps: readonly bigint[] | undefined;
  #earliestCommit = 0n;

  constructor(steps: RegionSteps, commits: readonly Commit[], fetches: boolean) {
    const first = commits[0] as Commit;
    this.#steps = steps;
    this.#commits = commits;
    this.#fetches = fetches;
    this.keys = commits.length === 1 ? first.keys : commits.flatMap(({ keys }) => keys);
    this.names = commits.length === 1 ? first.names : commits.flatMap(({ names }) => names);
    this.addsData = first.addsData;
    this.heads = commits.find(({ heads }) => heads !== undefined)?.heads;
  }

  whenLatched(held: HeldKeys): ReturnType<typeof whenStamped> {
    if (!this.#fetches) return undefined;
    const count = this.#commits.length + Number(this.#commits.some(({ hasReads }) => hasReads));
    return whenStamped(this.#steps, held, count, (timestamps) => {
      this.#timestamps = timestamps;
      return undefined;
    });
  }

  decide: Change<Answer>['decide'] = (scope, view, held) => {
    const round = new Round(this.#steps, scope, view, held, this.#timestamps);
    /** A second copy of a request has to find the commit of the first one among the stored records. */
    const firstKeys = this.#commits.length > 1 ? new Map<bigint, string | undefined>() : undefined;
    this.answers = this.#commits.map((commit, at) => {
      const { names, start } = commit;
      if (start > 0n && firstKeys?.get(start) === names[0]) return undefined;
      firstKeys?.set(start, names[0]);
      this.deciding = commit;
      const answer = commit.decide(round, this.#timestamps?.[at]);
      round.passed += 1;
      return answer;
    });
    this.deciding = undefined;
    this.#earliestCommit = round.earliestCommit;
    scope.changes.commits = this.#commits.length;
    return done;
  };

  computed(): bigint {
    return this.#earliestCommit;
  }

  isFinal(): boolean {
    return this.answers.every((answer, at) => answer === undefined || this.#commits[at]?.isFinal(answer));
  }
}
