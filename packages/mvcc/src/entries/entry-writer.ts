import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { noteWait } from '@flotilla/runtime';
import { expiryRule, laterOf, leaderTimestamp, ruleOf } from '@flotilla/txn-format';
import { GroupCommit, type GroupedWrite, maxGroupBytes } from '../group-commit.ts';
import { retryableError, takenError } from '../key-error.ts';
import type { HeldKeys } from '../latches.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { callerHasGone, contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import { EntryStep, type EntryWrite, removalOf } from './entry-step.ts';
import { StepRows } from './step-rows.ts';
import { fetchTimestamps, leaderFactsOf, noTimestamps } from './step-timestamps.ts';

type Response = kvrpcpb.WriteEntryResponse;

interface Pending extends EntryWrite, GroupedWrite {
  readonly context: kvrpcpb.Context;
  readonly addsData: boolean;
  /** When the write came, by the monotonic clock. */
  readonly sinceMs: number;
  /** Its names in the group commit, which are made when they are first needed. */
  queueNames: readonly string[] | undefined;
  /** Whether `KeyReservations.retryBriefly` has sent the write. */
  readonly isBehindReservation?: boolean;
  readonly resolve: (response: Response | Promise<Response>) => void;
  readonly reject: (error: unknown) => void;
}

/** Writes to one region that are decided together, and share a raft command. */
interface Batch {
  readonly context: kvrpcpb.Context;
  readonly addsData: boolean;
  readonly writes: readonly EntryWrite[];
  overrules?: boolean | undefined;
}

const { create } = kvrpcpb.WriteEntryResponse;

/**
 * Commits single writes to entries of collections, each as a transaction of one step. The writes of one turn share a command. Those to a
 * key that is latched go to the group commit.
 */
export class EntryWriter {
  readonly #steps: RegionSteps;
  /** The writes of this turn, by region. */
  readonly #gathering = new Map<string, Pending[]>();
  readonly #groups: GroupCommit<Pending>;
  /** The repetitions that are under way, by region and write. */
  readonly #repetitions = new Map<string, Promise<Response>>();

  constructor(steps: RegionSteps) {
    this.#steps = steps;
    this.#groups = new GroupCommit(steps.limits, {
      // Repetitions never share a step with first copies, since a step does not find its own commits.
      namesOf: (write) =>
        (write.queueNames ??= [`${groupNameOf(write.context, write.addsData)} ${write.isRepeated} ${write.name}`]),
      before: ({ key }) => steps.latches.firstOf(key)?.released(),
      run: (group) =>
        this.#run(
          group.filter((write) => !this.#refuseIfGone(write)),
          'each',
        ),
    });
  }

  write(request: kvrpcpb.WriteEntryRequest): Promise<Response> {
    // Each write enters by itself, since the refusal of a group would hit the writes of other callers too.
    const entered = this.#steps.enter(request, { keys: [request.key] }, 'write');
    if (entered.type === 'refused') return Promise.resolve(create({ regionError: entered.error }));
    const { isRepeated, nameTs = 0n, startTs } = request;
    const isNamed = startTs === leaderTimestamp;
    // The step of a repetition fetches timestamps in any case.
    if (isRepeated) return this.#repeat(isNamed ? { ...request, startTs: nameTs } : request);
    if (!isNamed) return this.#begin(request, startTs, startTs);
    return this.#steps.freshTimestamp().then((fresh) => {
      if (fresh === undefined) return create({ error: retryableError(noTimestamps.message) });
      return this.#begin(request, nameTs, laterOf(fresh, nameTs));
    });
  }

  /**
   * Repetitions of one write share a step, or a slow store would get them faster than it can run them. They cannot share the answer of the first
   * copy, whose step does not look for an earlier one.
   */
  #repeat(request: kvrpcpb.WriteEntryRequest): Promise<Response> {
    const { hasCondition, key, op, startTs } = request;
    const name = `${groupNameOf(contextOf(request), true)} ${startTs} ${op} ${hasCondition} ${keyText(key)}`;
    const answer =
      this.#repetitions.get(name) ??
      this.#begin(request, startTs, startTs).finally(() => this.#repetitions.delete(name));
    this.#repetitions.set(name, answer);
    return answer;
  }

  #begin(request: kvrpcpb.WriteEntryRequest, start: bigint, calledAt: bigint): Promise<Response> {
    const { indexGeneration: schemaVersion, isRepeated, key, op, overrules, value } = request;
    const addsData = op !== kvrpcpb.EntryOp.DeleteEntry;
    return new Promise((resolve, reject) => {
      // A touch writes a value of unknown size again.
      const bytes = op === kvrpcpb.EntryOp.TouchEntry ? maxGroupBytes : key.length + value.length;
      const rule = ruleOf(request);
      const name = keyText(key);
      const write = {
        context: contextOf(request),
        addsData,
        key,
        name,
        start,
        calledAt,
        isRepeated,
        op,
        schemaVersion,
        overrules,
        rule,
        bytes,
        keyCount: 1,
        sinceMs: this.#steps.runtime.clock.monotonicMs(),
        queueNames: undefined,
        resolve,
        reject,
      };
      this.#submit(write);
    });
  }

  #submit(write: Pending): void {
    // After a change of leader, all open writes to a hot key are repeated. With a step for each, the later ones would time out and be repeated too.
    // A removal has no timestamp of its own, and so needs a step that fetches one too.
    if (write.isRepeated || write.start === 0n) this.#groups.add([write]);
    else this.#gather(write);
  }

  #answer(write: Pending, response: Response): void {
    const waits = response.regionError?.serverIsBusy?.claim !== undefined && !write.isBehindReservation;
    if (!waits) {
      write.resolve(response);
      return;
    }
    const again = () =>
      new Promise<Response>((resolve, reject) => {
        this.#submit({ ...write, isBehindReservation: true, resolve, reject });
      });
    write.resolve(this.#steps.reservations.retryBriefly(response, write.context, again));
  }

  /** Commits the expiry of entries, except locked and reserved ones. Returns the region's refusal, if any. */
  async expire(context: kvrpcpb.Context, keys: readonly Uint8Array[]): Promise<errorpb.Error | undefined> {
    return (await this.expireEach(context, keys)).at(-1)?.regionError;
  }

  /** As `expire`, with an answer for each key up to the step that the region has refused. */
  async expireEach(context: kvrpcpb.Context, keys: readonly Uint8Array[]): Promise<readonly Response[]> {
    const { writesPerGroup } = this.#steps.limits;
    const responses: Response[] = [];
    for (let from = 0; from < keys.length && responses.at(-1)?.regionError === undefined; from += writesPerGroup) {
      const group: Pending[] = [];
      const sinceMs = this.#steps.runtime.clock.monotonicMs();
      const common = { context, sinceMs, addsData: false, bytes: 0, keyCount: 1, queueNames: undefined };
      const answers = keys.slice(from, from + writesPerGroup).map((key) => {
        return new Promise<Response>((resolve, reject) => {
          group.push({ ...removalOf(key, expiryRule), ...common, resolve, reject });
        });
      });
      this.#runAtOnce(group, 'each');
      responses.push(...(await Promise.all(answers)));
    }
    return responses;
  }

  #gather(write: Pending): void {
    const writes = this.#gathering.getOrInsertComputed(groupNameOf(write.context, write.addsData), (groupName) => {
      const ofTurn: Pending[] = [];
      // Not `queueMicrotask`, which Jest's fake timers replace.
      void Promise.resolve().then(() => {
        this.#gathering.delete(groupName);
        this.#flush(ofTurn);
      });
      return ofTurn;
    });
    writes.push(write);
  }

  #flush(writes: readonly Pending[]): void {
    const names = new Set<string>();
    const free: Pending[] = [];
    const busy: Pending[] = [];
    for (const write of writes) {
      const isBusy = names.has(write.name) || this.#steps.latches.isHeld(write.name) || this.#groups.hasQueueFor(write);
      (isBusy ? busy : free).push(write);
      if (isBusy) noteWait(write.context);
      names.add(write.name);
    }
    while (free.length > 0) this.#runAtOnce(this.#groups.takeGroup(free), 'none');
    this.#groups.add(busy);
  }

  #refuseIfGone({ context, resolve, sinceMs }: Pending): boolean {
    const isGone = this.#steps.hasCallerGone(context, sinceMs);
    if (isGone) resolve(create({ regionError: callerHasGone }));
    return isGone;
  }

  #runAtOnce(writes: readonly Pending[], fetches: 'each' | 'none'): void {
    void this.#run(writes, fetches).then((left) => this.#groups.add(left, true));
  }

  /** Runs a group's step, answers its writes, and resolves with the undecided ones. Never rejects. */
  async #run(writes: readonly Pending[], fetches: 'each' | 'none'): Promise<Pending[]> {
    if (writes.length === 0) return [];
    const { addsData, context } = writes[0] as Pending;
    const undecided: Pending[] = [];
    try {
      const { regionError, responses } = await this.#step({ context, addsData, writes }, fetches);
      for (const [at, write] of writes.entries()) {
        const response = regionError === undefined ? responses[at] : create({ regionError });
        if (response === undefined) undecided.push(write);
        else if (Error.isError(response)) write.reject(response);
        else this.#answer(write, response);
      }
      return undecided;
    } catch (error) {
      for (const { reject } of writes) reject(error);
      return [];
    }
  }

  /** Latches the keys, fetches a timestamp for each write or none, and decides. */
  async #step(batch: Batch, fetches: 'each' | 'none') {
    const { addsData, writes } = batch;
    let timestamps: readonly bigint[] = [];
    let responses: (Response | Error | undefined)[] = [];
    let latched: HeldKeys;
    const whenLatched = (held: HeldKeys) => {
      latched = held;
      if (fetches === 'none') return undefined;
      // Readers wait from now on, since one that comes later may have a later timestamp than those that are fetched here.
      held.visibleFrom = 1n;
      return fetchTimestamps(this.#steps, writes.length).then((fetched) => {
        timestamps = fetched ?? [];
        return fetched === undefined ? noTimestamps : undefined;
      });
    };
    const decide = (scope: RequestScope, view: RegionView) => {
      responses = this.#decide(batch, timestamps, latched, scope, view);
      // The end of an overruled reservation has just given the key to the next one in line, which must not keep the decided step out.
      batch.overrules ||= writes.some(({ overrules }) => overrules);
      return create();
    };
    const keys = writes.map(({ key }) => key);
    const step = { keys, addsData, decide, whenLatched, computed: () => 1n, needsSafePoint: true, isGroup: true };
    const { regionError } = await this.#steps.change(batch, create, step);
    return { regionError, responses };
  }

  /** `undefined` stands for a write that needs a timestamp of the scheduler, or a later step. */
  #decide(
    { context, writes }: Batch,
    timestamps: readonly bigint[],
    held: HeldKeys,
    scope: RequestScope,
    view: RegionView,
  ) {
    const { reservations, hits, knowledge, limits } = this.#steps;
    const memory = knowledge.memory(view);
    const mayBeAppliedUpTo = knowledge.mayBeAppliedUpTo(view);
    const setAside = reservations.hasAny(view.regionId) ? this.#setAside.bind(this, context) : undefined;
    const planner = () => new StepRows(scope, held, limits.rowBytesPerStep, view.meter);
    const facts = Object.assign(leaderFactsOf(this.#steps, view, planner), { mayBeAppliedUpTo, hits, setAside });
    const step = new EntryStep(scope, facts);
    const decide = (write: EntryWrite, at: number) => {
      if (write.isRepeated) memory.repeatedUpTo = laterOf(memory.repeatedUpTo, write.start);
      if (timestamps.length === 0 && !facts.mayCompute(write.calledAt)) return undefined;
      const before = scope.changes.list.length;
      try {
        return step.decide(write, timestamps[at]);
      } catch (error) {
        // A damaged key fails its own write, and not its neighbours'.
        if (scope.changes.list.length > before || !Error.isError(error)) throw error;
        return error;
      }
    };
    return writes.map(decide);
  }

  /** An expiry does not wait for the reservation, since reads would wait with it. */
  #setAside(context: kvrpcpb.Context, { key, overrules, rule }: EntryWrite, keys: readonly KeyRecords[]) {
    const { reservations } = this.#steps;
    const kept = reservations.firstKept(context.regionId, keys, { context, overrules });
    if (kept === undefined) return undefined;
    if (rule !== expiryRule) return create({ regionError: kept.reservation.refusal(key) });
    reservations.putOffExpiry(kept);
    return create({ error: takenError(key) });
  }
}

function groupNameOf({ peer, regionEpoch, regionId }: kvrpcpb.Context, addsData: boolean): string {
  return `${regionId} ${regionEpoch?.version} ${peer?.id} ${addsData}`;
}
