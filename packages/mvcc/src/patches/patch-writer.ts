import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { noteWait } from '@flotilla/runtime';
import { laterOf } from '@flotilla/txn-format';
import { StepRows } from '../entries/step-rows.ts';
import { fetchTimestamps, leaderFactsOf, noTimestamps } from '../entries/step-timestamps.ts';
import { GroupCommit, type GroupedWrite } from '../group-commit.ts';
import type { HeldKeys } from '../latches.ts';
import { ReadCheck, verdictOn } from '../read-check.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import { notePrewrite } from '../request-span.ts';
import type { Writer } from '../reservations/key-reservations.ts';
import type { ReadVerdict } from '../steps/prewrite.ts';
import { byName, findChangedKey } from '../steps/scan.ts';
import { hasReads, isWhole, leftToLocks, type PatchOutcome, PatchStep } from './patch-step.ts';

type Request = kvrpcpb.PrewriteRequest;
type Response = kvrpcpb.PrewriteResponse;

interface Pending extends GroupedWrite {
  readonly request: Request;
  /** The patched keys, each with its region and that region's version. */
  readonly names: readonly string[];
  readonly resolve: (response: Response | Promise<Response>) => void;
}

const { create } = kvrpcpb.PrewriteResponse;

/** Whether a mutation is a patch. */
export function isPatch({ op }: kvrpcpb.Mutation): boolean {
  return op === kvrpcpb.Op.Patch;
}

/** Commits the transactions that have patches. Those that patch a common key share their steps. */
export class PatchWriter {
  readonly #steps: RegionSteps;
  readonly #groups: GroupCommit<Pending>;

  constructor(steps: RegionSteps) {
    this.#steps = steps;
    this.#groups = new GroupCommit(steps.limits, { namesOf: ({ names }) => names, run: (group) => this.#run(group) });
  }

  commit(request: Request): Promise<Response> {
    // Each transaction enters by itself, since the refusal of a group would hit those of other callers too.
    const entered = this.#steps.enter(request, { keys: keysOf(request) }, 'write');
    if (entered.type === 'refused') return Promise.resolve(create({ regionError: entered.error }));
    if (!isWhole(request)) return Promise.resolve(leftToLocks());
    notePrewrite(entered.value.meter, request);
    const { claimId, overrules, reads } = request;
    if (claimId !== undefined || overrules === true || reads?.ranges.length) return this.#commitAlone(request);
    const { peer, regionEpoch, regionId } = contextOf(request);
    const region = `${regionId} ${regionEpoch?.version} ${peer?.id} `;
    const names = request.mutations.filter(isPatch).map(({ key }) => region + keyText(key));
    const keyCount = request.mutations.length + (reads?.keys.length ?? 0);
    const bytes = request.mutations.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    return new Promise((resolve) => {
      const pending = { request, names, bytes, keyCount, resolve };
      if (this.#groups.hasQueueFor(pending)) noteWait(request.context);
      this.#groups.add([pending]);
    });
  }

  /** Answers the transactions of one step, and resolves with those that are left for the next. */
  async #run(group: readonly Pending[]): Promise<Pending[]> {
    const requests = group.map(({ request }) => request);
    const writer = { context: (requests[0] as Request).context };
    // A damaged key fails its own transaction, and not its neighbours'.
    const outcomes = await this.#step(writer, requests).catch(() => requests.map((): PatchOutcome => 'alone'));
    return group.filter(({ request, resolve }, at) => {
      const outcome = outcomes[at] as PatchOutcome;
      if (outcome !== 'later') resolve(outcome === 'alone' ? this.#commitAlone(request) : outcome);
      return outcome === 'later';
    });
  }

  /** The step has the transaction's own reservation, and meets the reservations of others as any prewrite does. */
  async #commitAlone(request: Request): Promise<Response> {
    const { reads } = request;
    const check = reads?.ranges.length ? new ReadCheck(this.#steps, request, reads) : undefined;
    const step = async () => (await this.#step(request, [request], check))[0] as Response;
    return check?.around(step) ?? step();
  }

  /** Latches the keys, fetches a timestamp for each transaction, and decides. Keys that were read are latched too, unless `check` follows them. */
  async #step(writer: Writer, requests: readonly Request[], check?: ReadCheck): Promise<readonly PatchOutcome[]> {
    const steps = this.#steps;
    const isChecked = requests.some(hasReads);
    let timestamps: readonly bigint[] = [];
    let outcomes: readonly PatchOutcome[] = [];
    let latched: HeldKeys;
    const whenLatched = async (held: HeldKeys) => {
      latched = held;
      if (check === undefined) {
        // Readers wait from now on, since one that comes later may have a later timestamp than those that are fetched here.
        held.visibleFrom = 1n;
        timestamps = (await fetchTimestamps(steps, requests.length + Number(isChecked))) ?? [];
      } else {
        await check.whenLatched(held);
        // The check has fetched the commit timestamp itself. Without one, it refuses or leaves the decision to the client.
        const commit = laterOf(held.visibleFrom, 2n);
        timestamps = [commit - 1n, commit];
      }
      return timestamps.length === 0 ? noTimestamps : undefined;
    };
    const decide = (scope: RequestScope, view: RegionView) => {
      const checkedUpTo = timestamps.at(-1) as bigint;
      const isGroup = writer !== requests[0];
      const planner = () => new StepRows(scope, latched, steps.limits.rowBytesPerStep, view.meter);
      const step = new PatchStep(scope, {
        ...leaderFactsOf(steps, view, planner),
        isReserved: (keys) => isGroup && steps.reservations.firstKept(view.regionId, keys, writer) !== undefined,
        checkedUpTo,
        checkReads: (request) => check?.verdict(scope, view) ?? this.#verdictOnKeys(request, checkedUpTo, scope),
      });
      outcomes = requests.map((request, at) => step.decide(request, timestamps[at] as bigint));
      if (isChecked) steps.maxReadTs.raise(checkedUpTo);
      return create();
    };
    const keys = requests.flatMap(check === undefined ? keysOf : writtenKeysOf);
    const change = {
      keys,
      decide,
      whenLatched,
      computed: () => 1n,
      addsData: true,
      needsSafePoint: true,
      isGroup: true,
    };
    const { regionError } = await steps.change(writer, create, change);
    if (regionError === undefined) return outcomes;
    // The client may reach the scheduler although the leader does not.
    return requests.map(() => (regionError === noTimestamps ? leftToLocks() : create({ regionError })));
  }

  /** What has become of read keys that are latched. */
  #verdictOnKeys(request: Request, commit: bigint, scope: RequestScope): ReadVerdict {
    const keys = byName(request.reads?.keys ?? []);
    const question = { startVersion: request.startVersion, version: commit, passLocks: [] };
    const error = findChangedKey(keys, question, scope, (_key, value) => this.#steps.hasExpired(value));
    return error === undefined ? { type: 'unchanged', commit } : verdictOn(error, request);
  }
}

function writtenKeysOf({ mutations }: Request): Uint8Array[] {
  return mutations.map(({ key }) => key);
}

function keysOf(request: Request): Uint8Array[] {
  return request.reads === undefined ? writtenKeysOf(request) : [...writtenKeysOf(request), ...request.reads.keys];
}
