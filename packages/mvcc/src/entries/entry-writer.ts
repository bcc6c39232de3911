import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { assert, noteWait } from '@flotilla/runtime';
import { expiryRule, laterOf, leaderTimestamp, ruleOf } from '@flotilla/txn-format';
import { retryableError, takenError } from '../key-error.ts';
import type { HeldKeys } from '../latches.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import type { Writer } from '../reservations/key-reservations.ts';
import { EntryStep, type EntryWrite, removalOf } from './entry-step.ts';
import { StepRows } from './step-rows.ts';
import { fetchTimestamps, mayComputeIn, noTimestamps } from './step-timestamps.ts';

type Response = kvrpcpb.WriteEntryResponse;

interface Pending extends EntryWrite {
  /** The context of the write's own request. */
  readonly context?: kvrpcpb.Context | undefined;
  readonly bytes: number;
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
  /** For the removals of one call. */
  readonly isPage?: boolean;
  overrules?: boolean | undefined;
}

/** A batch of the writes of any callers. */
interface Group extends Batch {
  /** Whether the writes are repetitions. Those never share a step with first copies, since a step does not find its own commits. */
  readonly isRepeated: boolean;
  readonly writes: Pending[];
  bytes: number;
  /** Whether the group has its latches, and takes no more writes. */
  isClosed: boolean;
}

const maxGroupBytes = 1024 * 1024;

const { create } = kvrpcpb.WriteEntryResponse;

/**
 * Commits single writes to entries of collections, each as a transaction of one step. The writes of one turn share a command. Those to a
 * key that is latched wait together and then share one too, so that a hot counter costs a round of raft for all its waiting callers.
 */
export class EntryWriter {
  readonly #steps: RegionSteps;
  /** The writes of this turn, by region. */
  readonly #gathering = new Map<string, Group>();
  /** The writes that wait for a latch, by region and key. */
  readonly #queues = new Map<string, Group>();
  /** The repetitions that are under way, by region and write. */
  readonly #repetitions = new Map<string, Promise<Response>>();

  constructor(steps: RegionSteps) {
    this.#steps = steps;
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
        context: request.context,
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
        resolve,
        reject,
      };
      this.#submit(contextOf(request), addsData, write);
    });
  }

  #submit(context: kvrpcpb.Context, addsData: boolean, write: Pending): void {
    // After a change of leader, all open writes to a hot key are repeated. With a step for each, the later ones would time out and be repeated too.
    // A removal has no timestamp of its own, and so needs a step that fetches one too.
    if (write.isRepeated || write.start === 0n) this.#enqueue(groupOf(context, addsData, write.isRepeated), [write]);
    else this.#gather(context, addsData, write);
  }

  #answer({ addsData, context }: Group, write: Pending, response: Response): void {
    const waits = response.regionError?.serverIsBusy?.claim !== undefined && !write.isBehindReservation;
    if (!waits) {
      write.resolve(response);
      return;
    }
    const again = () =>
      new Promise<Response>((resolve, reject) => {
        this.#submit(context, addsData, { ...write, isBehindReservation: true, resolve, reject });
      });
    write.resolve(this.#steps.reservations.retryBriefly(response, write.context ?? context, again));
  }

  /**
   * Decides the first removals of a page in one step, at least one. A reservation keeps them out together, or they overrule it together. The
   * answers end before a removal that needs a later step, and with one that the region refuses.
   */
  async removePage(writer: Writer, writes: readonly EntryWrite[]): Promise<readonly Response[]> {
    const { overrules } = writer;
    const page = { context: contextOf(writer), addsData: false, writes, isPage: true, overrules };
    // Entries with rows share a version, as those of a transaction do.
    const { regionError, responses } = await this.#step(page, writes[0]?.schemaVersion ? 'one' : 'each');
    if (regionError !== undefined) return [create({ regionError })];
    assert(responses.length > 0, "a step decides its page's first removal");
    for (const response of responses) if (Error.isError(response)) throw response;
    return responses as Response[];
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
      const group = groupOf(context, false);
      const answers = keys.slice(from, from + writesPerGroup).map((key) => {
        return new Promise<Response>((resolve, reject) => {
          group.writes.push({ ...removalOf(key, expiryRule), bytes: 0, resolve, reject });
        });
      });
      void this.#run(group, true);
      responses.push(...(await Promise.all(answers)));
    }
    return responses;
  }

  #gather(context: kvrpcpb.Context, addsData: boolean, write: Pending): void {
    const groupName = groupNameOf(context, addsData);
    let group = this.#gathering.get(groupName);
    if (group === undefined || !hasRoom(group, write, this.#steps)) {
      const fresh = groupOf(context, addsData);
      this.#gathering.set(groupName, fresh);
      // Not `queueMicrotask`, which Jest's fake timers replace.
      void Promise.resolve().then(() => {
        if (this.#gathering.get(groupName) === fresh) this.#gathering.delete(groupName);
        this.#flush(fresh);
      });
      group = fresh;
    }
    group.writes.push(write);
    group.bytes += write.bytes;
  }

  #flush(group: Group): void {
    const names = new Set<string>();
    const free: Pending[] = [];
    const busy: Pending[] = [];
    for (const write of group.writes) {
      const isBusy = names.has(write.name) || this.#steps.latches.isHeld(write.name);
      (isBusy ? busy : free).push(write);
      if (isBusy) noteWait(write.context);
      names.add(write.name);
    }
    if (free.length > 0) void this.#run({ ...group, writes: free }, false);
    this.#enqueue(group, busy);
  }

  /**
   * Each write joins the group that waits for its key. The others make one new group, as a step for each key would cost far more.
   * Writes that a step has left over go ahead of those that came meanwhile, which could otherwise overtake them again and again.
   */
  #enqueue({ addsData, context, isRepeated }: Group, writes: readonly Pending[], areLeftOver = false): void {
    if (writes.length === 0) return;
    const groupName = groupNameOf(context, addsData);
    const fresh = groupOf(context, addsData, isRepeated);
    const queueNames: string[] = [];
    const placed = new Map<Group, number>();
    for (const write of writes) {
      const queueName = `${groupName} ${isRepeated} ${write.name}`;
      let queued = this.#queues.get(queueName);
      if (queued === undefined || queued.isClosed || !hasRoom(queued, write, this.#steps)) {
        queued = fresh;
        this.#queues.set(queueName, fresh);
        queueNames.push(queueName);
      }
      const at = areLeftOver ? (placed.get(queued) ?? 0) : queued.writes.length;
      placed.set(queued, at + 1);
      queued.writes.splice(at, 0, write);
      queued.bytes += write.bytes;
    }
    if (queueNames.length === 0) return;
    void this.#run(fresh, true).then(() => {
      for (const queueName of queueNames) if (this.#queues.get(queueName) === fresh) this.#queues.delete(queueName);
    });
  }

  /** Runs a group's step and answers its writes. Never rejects. */
  async #run(group: Group, needsTimestamps: boolean): Promise<void> {
    const { writes } = group;
    const close = (): void => {
      group.isClosed = true;
    };
    try {
      const { regionError, responses } = await this.#step(group, needsTimestamps ? 'each' : 'none', close);
      close();
      const undecided: Pending[] = [];
      for (const [at, write] of writes.entries()) {
        const response = regionError === undefined ? responses[at] : create({ regionError });
        if (response === undefined) undecided.push(write);
        else if (Error.isError(response)) write.reject(response);
        else this.#answer(group, write, response);
      }
      this.#enqueue(group, undecided, true);
    } catch (error) {
      close();
      for (const { reject } of writes) reject(error);
    }
  }

  /** Latches the keys, fetches a timestamp for each write, one for all or none, and decides. */
  async #step(batch: Batch, fetches: 'each' | 'one' | 'none', onLatched?: () => void) {
    const { addsData, writes } = batch;
    let timestamps: readonly bigint[] = [];
    let responses: (Response | Error | undefined)[] = [];
    let latched: HeldKeys;
    const whenLatched = (held: HeldKeys) => {
      latched = held;
      onLatched?.();
      if (fetches === 'none') return undefined;
      // Readers wait from now on, since one that comes later may have a later timestamp than those that are fetched here.
      held.visibleFrom = 1n;
      return fetchTimestamps(this.#steps, fetches === 'each' ? writes.length : 1).then((fetched) => {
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
    { context, isPage, writes }: Batch,
    timestamps: readonly bigint[],
    held: HeldKeys,
    scope: RequestScope,
    view: RegionView,
  ) {
    const { reservations, hits, knowledge, limits } = this.#steps;
    const memory = knowledge.memory(view);
    const maxReadTs = this.#steps.maxReadTs.value;
    const mayBeAppliedUpTo = knowledge.mayBeAppliedUpTo(view);
    const mayCompute = mayComputeIn(this.#steps, view);
    const setAside = reservations.hasAny(view.regionId) && !isPage ? this.#setAside.bind(this, context) : undefined;
    let stepRows: StepRows | undefined;
    const rows = (): StepRows => {
      stepRows ??= new StepRows(scope, held, (isPage ? 2 : 1) * limits.rowBytesPerStep, view.meter);
      return stepRows;
    };
    const nowMs = this.#steps.nowMs();
    const isAlone = this.#steps.time === undefined;
    const facts = { nowMs, maxReadTs, isAlone, mayBeAppliedUpTo, mayCompute, rows, hits, setAside };
    const step = new EntryStep(scope, facts);
    const decide = (write: EntryWrite, at: number) => {
      if (write.isRepeated) memory.repeatedUpTo = laterOf(memory.repeatedUpTo, write.start);
      if (timestamps.length === 0 && !mayCompute(write.calledAt)) return undefined;
      const before = scope.changes.list.length;
      try {
        return step.decide(write, timestamps[at] ?? timestamps[0]);
      } catch (error) {
        // A damaged key fails its own write, and not its neighbours'.
        if (scope.changes.list.length > before || !Error.isError(error)) throw error;
        return error;
      }
    };
    if (!isPage) return writes.map(decide);
    const responses: (Response | Error)[] = [];
    for (const write of writes) {
      const response = decide(write, responses.length);
      if (response === undefined) break;
      responses.push(response);
      if (Error.isError(response) || response.regionError !== undefined) break;
    }
    return responses;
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

function groupOf(context: kvrpcpb.Context, addsData: boolean, isRepeated = false): Group {
  return { context, addsData, isRepeated, writes: [], bytes: 0, isClosed: false };
}

function groupNameOf({ peer, regionEpoch, regionId }: kvrpcpb.Context, addsData: boolean): string {
  return `${regionId} ${regionEpoch?.version} ${peer?.id} ${addsData}`;
}

function hasRoom({ bytes, writes }: Group, write: Pending, { limits }: RegionSteps): boolean {
  return writes.length < limits.writesPerGroup && bytes + write.bytes <= maxGroupBytes;
}
