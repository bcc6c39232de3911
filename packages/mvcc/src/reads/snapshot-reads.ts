import { types } from 'node:util';
import { DamageError } from '@flotilla/engine';
import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { isEntryKey, keyText } from '@flotilla/region';
import { laterOf, leaderTimestamp } from '@flotilla/txn-format';
import type { EntryWriter } from '../entries/entry-writer.ts';
import { followRow, readAsLeader, withFollowed } from '../indexes/followed-rows.ts';
import type { TransactionLimits } from '../limits.ts';
import { checkRegion } from '../region-check.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionOutcome, RegionView } from '../region-storage.ts';
import { distinctKeys, type RequestScope } from '../request-scope.ts';
import { spanOfKey, spanOfScan } from '../request-span.ts';
import { readFarBack, readKey } from '../steps/read.ts';
import type { TransactionCounts } from '../transaction-stats.ts';
import { AnswerRoom } from './answer-room.ts';
import { CommitWait } from './commit-wait.ts';
import { ConfirmedSnapshots } from './confirmed-snapshots.ts';
import { DirectReads } from './direct-reads.ts';
import { scanShort } from './short-scan.ts';
import { expiryBoundOf, isExpiredBy, type Scanned, type Scanner, scanHere } from './view-scan.ts';

/** The reads of one request in one region. */
interface Reads {
  readonly context: kvrpcpb.Context;
  readonly gets: readonly kvrpcpb.GetRequest[];
  readonly scans: readonly kvrpcpb.ScanRequest[];
  /** The scans of a batch share the bytes that a single scan may have. */
  readonly limits: TransactionLimits;
  /** Only a batch has one. */
  readonly room?: AnswerRoom;
  /** Whether the scans return expired entries too, and leave them to the sweeper. */
  readonly seesExpired?: boolean;
  readonly scanner?: Scanner;
}

/** The answers to `Reads`, or the region's refusal of them all. */
interface Answers {
  readonly regionError?: errorpb.Error | undefined;
  readonly gets: readonly kvrpcpb.GetResponse[];
  readonly scans: readonly kvrpcpb.ScanResponse[];
}

const none: readonly never[] = [];
const noAnswers: Answers = { gets: none, scans: none };

/**
 * Answers gets and scans. The reads of one request share their region check, confirmation and view; a single read is a request with one.
 *
 * An entry of a collection that has expired is left out. Its expiry is committed before the answer leaves, so that a later leader whose
 * clock is behind does not bring the entry back. Only a lock or a reservation on the entry puts that commit off.
 */
export class SnapshotReads {
  readonly direct: DirectReads;
  readonly #steps: RegionSteps;
  readonly #writer: EntryWriter;
  readonly #confirmed: ConfirmedSnapshots;
  readonly #counts: TransactionCounts;

  constructor(steps: RegionSteps, writer: EntryWriter, counts: TransactionCounts) {
    this.#counts = counts;
    this.#steps = steps;
    this.#writer = writer;
    this.#confirmed = new ConfirmedSnapshots(steps);
    this.direct = new DirectReads(steps, this.#confirmed);
  }

  async get(request: kvrpcpb.GetRequest): Promise<kvrpcpb.GetResponse> {
    const { limits } = this.#steps;
    const { gets, regionError } = await this.#read({
      context: contextOf(request),
      gets: [request],
      scans: none,
      limits,
    });
    return gets[0] ?? kvrpcpb.GetResponse.create({ regionError });
  }

  /** With `seesExpired` the scan returns expired entries too, and leaves them to the sweeper. */
  async scan(request: kvrpcpb.ScanRequest, seesExpired = false): Promise<kvrpcpb.ScanResponse> {
    if (request.version === leaderTimestamp) return this.#scanNow(request);
    const { limits } = this.#steps;
    const context = contextOf(request);
    const { regionError, scans } = await this.#read({ context, gets: none, scans: [request], limits, seesExpired });
    return scans[0] ?? kvrpcpb.ScanResponse.create({ regionError });
  }

  /** As `scan`, with another reader of the region's records. What that adds to its response is kept. */
  async scanBy<More>(request: kvrpcpb.ScanRequest, scanner: Scanner<More>): Promise<Scanned<More>> {
    const { limits } = this.#steps;
    const context = contextOf(request);
    const { regionError, scans } = await this.#read({ context, gets: none, scans: [request], limits, scanner });
    return (scans[0] ?? kvrpcpb.ScanResponse.create({ regionError })) as Scanned<More>;
  }

  async batch(request: kvrpcpb.BatchReadRequest): Promise<kvrpcpb.BatchReadResponse> {
    const { create } = kvrpcpb.BatchReadResponse;
    const regions = [request, ...request.further];
    const { bytesPerScan } = this.#steps.limits;
    const room = new AnswerRoom(2 * bytesPerScan);
    const scanCount = regions.reduce((sum, { scans }) => sum + scans.length, 0);
    const limits =
      scanCount > 1 ? { ...this.#steps.limits, bytesPerScan: Math.ceil(bytesPerScan / scanCount) } : this.#steps.limits;
    const read = (region: (typeof regions)[number]): Promise<Answers> => {
      const { gets, scans } = region;
      return this.#read({ context: contextOf(region), gets, scans, limits, room });
    };
    const first = read(request);
    const further = request.further.map((region) => read(region).catch(withoutDamage));
    const answers = further.length === 0 ? [await first] : await Promise.all([first, ...further]);
    const { regionError } = answers[0] as Answers;
    if (regionError !== undefined) return create({ regionError });
    return create({ regions: answers.map(({ gets, scans }) => ({ gets, scans })) });
  }

  /** Takes the reads through the region check, and waits until the region's data have all that their snapshots show. */
  async #read(reads: Reads): Promise<Answers> {
    const steps = this.#steps;
    const { context, gets, scans } = reads;
    const keys = gets.map(({ key }) => key);
    let seen = checkRegion(steps.storage, context, { keys, ranges: scans });
    if (seen.type === 'refused') return refusal(seen.error);
    if (gets.length > 0) seen.value.meter?.noteRequest('read', keys, spanOfKey);
    if (scans.length > 0) seen.value.meter?.noteRequest('scan', scans, spanOfScan);
    const names = keys.map(keyText);
    const waiting = this.#awaitSnapshots(reads, names, seen.value);
    if (waiting !== undefined) {
      const regionError = await waiting;
      if (regionError !== undefined) return refusal(regionError);
      seen = steps.storage.view(context);
    }
    const prepared = steps.prepared(context, seen);
    if (types.isPromise(prepared)) await prepared;
    const view = types.isPromise(prepared) ? this.#view(context) : steps.withSafePoint(prepared);
    if (view.type === 'refused') return refusal(view.error);
    const wait = new CommitWait(steps, context);
    const getting = gets.length === 0 ? undefined : this.#getAll(reads, names, view.value, wait);
    if (getting !== undefined && scans.length === 0) return await getting;
    const scanning = scans.map((scan) => this.#scanView(scan, reads, view.value, wait));
    const isAlone = getting === undefined && scans.length === 1;
    const [got = noAnswers, ...pages] = isAlone
      ? [undefined, await (scanning[0] as Promise<kvrpcpb.ScanResponse>)]
      : await Promise.all([getting, ...scanning]);
    const regionError = got.regionError ?? pages.find((page) => page.regionError !== undefined)?.regionError;
    if (regionError !== undefined) return refusal(regionError);
    for (const page of pages) this.#counts.noteFailure(page);
    const firstLeftOut = pages.findIndex((page) => reads.room?.takesScan(page) === false);
    return { gets: got.gets, scans: firstLeftOut < 0 ? pages : pages.slice(0, firstLeftOut) };
  }

  /**
   * Keeps later commits out of the reads' snapshots. Waits for the writes under way that they must see, and for a quorum to confirm the
   * leader. Returns `undefined` if there is nothing to wait for.
   */
  #awaitSnapshots(
    { context, gets, room, scans }: Reads,
    names: readonly string[],
    view: RegionView,
  ): Promise<errorpb.Error | undefined> | undefined {
    const { maxReadTs } = this.#steps;
    const writes: Promise<unknown>[] = [];
    let latest = 0n;
    const note = (version: bigint, write: Promise<unknown> | undefined): void => {
      maxReadTs.raise(version);
      latest = laterOf(latest, version);
      if (write !== undefined) writes.push(write);
    };
    gets.forEach(({ key, version }, at) => {
      note(version, maxReadTs.beforeKey(key, version, names[at]));
    });
    for (const { endKey, startKey, version } of scans) note(version, maxReadTs.beforeRange(startKey, endKey, version));
    const needsNoQuorum = (room === undefined && gets[0]?.isUnconfirmed === true) || view.confirmAtOnce?.() === true;
    const confirming = needsNoQuorum ? undefined : this.#confirmed.confirm(context, view, latest);
    return writes.length === 0 ? confirming : Promise.all([confirming, ...writes]).then(([error]) => error);
  }

  /** Reads all keys from one view, unless one of them has to wait. `names` has their `keyText`. */
  async #getAll(
    { context, gets, room }: Reads,
    names: readonly string[],
    view: RegionView,
    wait: CommitWait,
  ): Promise<Answers> {
    const steps = this.#steps;
    const answers: kvrpcpb.GetResponse[] = [];
    const expired: Uint8Array[] = [];
    let scope = steps.scopeOf(view);
    while (answers.length < gets.length) {
      const request = gets[answers.length] as kvrpcpb.GetRequest;
      let response = readKey(request, scope, names[answers.length]);
      if (
        response === undefined ||
        (response.error !== undefined && CommitWait.isWorthwhile(request, response.error))
      ) {
        response = await this.#getLater(request, context, response, wait);
        if (response.regionError !== undefined) return refusal(response.regionError);
        const later = this.#view(context);
        if (later.type === 'refused') return refusal(later.error);
        scope = steps.scopeOf(later.value);
      }
      if (!this.#hasExpired(response.value, request)) {
        if (request.withEntry === true) response = this.#withEntry(request, context, response);
      } else {
        expired.push(request.key);
        response = kvrpcpb.GetResponse.create({ notFound: true });
      }
      if (room?.takesGet(request.key, response) === false) break;
      this.#counts.failed(response.error);
      answers.push(response);
    }
    const regionError = expired.length === 0 ? undefined : await this.#writer.expire(context, distinctKeys(expired));
    return regionError === undefined ? { gets: answers, scans: none } : refusal(regionError);
  }

  /** Reads a key that a commit under way has locked, as `blocked` tells, or else one that has many versions after the snapshot. */
  async #getLater(
    request: kvrpcpb.GetRequest,
    context: kvrpcpb.Context,
    blocked: kvrpcpb.GetResponse | undefined,
    wait: CommitWait,
  ): Promise<kvrpcpb.GetResponse> {
    const steps = this.#steps;
    const { create } = kvrpcpb.GetResponse;
    if (blocked?.error?.locked !== undefined) {
      if (!(await wait.outlast(request, blocked.error.locked))) return blocked;
      const view = this.#view(context);
      if (view.type === 'refused') return create({ regionError: view.error });
      const response = readKey(request, steps.scopeOf(view.value));
      if (response !== undefined) return response;
    }
    return steps.withSnapshot({ context }, create, (snapshot, safePoint) => readFarBack(request, snapshot, safePoint));
  }

  /** Scans once more if only commits under way were in the way of a response, and those have ended in time. */
  async #scanPastCommits(
    request: kvrpcpb.ScanRequest,
    response: kvrpcpb.ScanResponse,
    reads: Reads,
    wait: CommitWait,
  ): Promise<kvrpcpb.ScanResponse> {
    const errors = response.pairs.flatMap(({ error }) => error ?? []);
    if (!errors.every((error) => CommitWait.isWorthwhile(request, error))) return response;
    for (const { locked } of errors) if (!(await wait.outlast(request, locked as kvrpcpb.LockInfo))) return response;
    const later = this.#view(reads.context);
    if (later.type === 'refused') return kvrpcpb.ScanResponse.create({ regionError: later.error });
    return this.#scanView(request, reads, later.value);
  }

  /** Without `wait`, the locks that the scan meets are left to the client. */
  async #scanView(
    request: kvrpcpb.ScanRequest,
    reads: Reads,
    view: RegionView,
    wait?: CommitWait,
  ): Promise<kvrpcpb.ScanResponse> {
    // The scans that see expired entries run in the background, and are to learn the runs of deleted keys.
    const { context, limits, seesExpired = false, scanner = seesExpired ? scanHere : scanShort } = reads;
    const steps = this.#steps;
    const { create } = kvrpcpb.ScanResponse;
    const { tombstones } = steps.knowledge.memory(view);
    const expired: Uint8Array[] = [];
    const expiredUpToMs = seesExpired ? Number.NEGATIVE_INFINITY : expiryBoundOf(request, steps.nowMs());
    let response = await scanner({ steps, context, view, request, limits, expiredUpToMs, expired });
    if (tombstones.takeLearned()) this.#saveTombstoneRuns(context);
    const regionError = expired.length === 0 ? undefined : await this.#writer.expire(context, expired);
    if (regionError !== undefined) return create({ regionError });
    response = withFollowed(steps, context, limits, request, response);
    const isBlocked = response.pairs.some(({ error }) => error !== undefined);
    return isBlocked && wait !== undefined ? this.#scanPastCommits(request, response, reads, wait) : response;
  }

  #view(context: kvrpcpb.Context): RegionOutcome<RegionView> {
    return this.#steps.withSafePoint(this.#steps.storage.view(context));
  }

  #withEntry(request: kvrpcpb.GetRequest, context: kvrpcpb.Context, row: kvrpcpb.GetResponse): kvrpcpb.GetResponse {
    if (row.error !== undefined || row.regionError !== undefined) return row;
    const read = readAsLeader(this.#steps, context, request.version);
    return { ...row, followed: followRow(this.#steps, request.key, row, read) };
  }

  /** Begins a snapshot for the client. Its timestamp is fetched after the call and before the confirmation, as a client's own would be. */
  async #scanNow(request: kvrpcpb.ScanRequest): Promise<kvrpcpb.ScanResponse> {
    const { create } = kvrpcpb.ScanResponse;
    const context = contextOf(request);
    const version = await this.#steps.freshTimestamp();
    if (version === undefined) return create();
    const scanning = this.scan({ ...request, version });
    if (request.probe === undefined) return { ...(await scanning), version };
    const [response, isProbeEmpty] = await Promise.all([scanning, this.#isEmpty(request.probe, context, version)]);
    return { ...response, version, isProbeEmpty };
  }

  async #isEmpty({ endKey, startKey }: kvrpcpb.ReadRange, context: kvrpcpb.Context, version: bigint): Promise<boolean> {
    const first = { context, startKey, endKey, version, limit: 1, keysOnly: true, mayStop: true };
    const { isLast, pairs } = await this.scan(kvrpcpb.ScanRequest.create(first));
    return isLast === true && pairs.length === 0;
  }

  #hasExpired(value: Uint8Array, request: kvrpcpb.GetRequest): boolean {
    const steps = this.#steps;
    return (
      isEntryKey(request.key) &&
      steps.hasExpired(value) &&
      isExpiredBy(request.key, value, expiryBoundOf(request, steps.nowMs()))
    );
  }

  /** Nobody waits for this step: without it, the next leader only has to pass the deleted keys once more. */
  #saveTombstoneRuns(context: kvrpcpb.Context): void {
    const { knowledge, runtime } = this.#steps;
    const { create } = kvrpcpb.GcResponse;
    const decide = ({ changes }: RequestScope, view: RegionView) => {
      const { tombstones, savedTombstones } = knowledge.memory(view);
      savedTombstones.replace(tombstones.joined(), changes);
      return create();
    };
    this.#steps
      .change({ context }, create, { keys: [], decide, isFinal: () => true })
      .catch((error: unknown) => runtime.logger.debug('runs of deleted keys were not saved', { error }));
  }
}

function refusal(regionError: errorpb.Error): Answers {
  return { regionError, gets: none, scans: none };
}

/** Leaves a further region of a batch unanswered if it has met damage. The client then asks that region by itself, and is told. */
function withoutDamage(error: unknown): Answers {
  if (error instanceof DamageError) return noAnswers;
  throw error;
}
