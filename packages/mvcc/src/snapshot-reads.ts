import { kvrpcpb } from '@flotilla/protocol';
import { isEntryKey } from '@flotilla/region';
import { expiryOf, leaderTimestamp, timeOf } from '@flotilla/txn-format';
import { ConfirmedSnapshots } from './confirmed-snapshots.ts';
import type { EntryWriter } from './entries/entry-writer.ts';
import { followRow, followRows, readAsLeader } from './indexes/followed-rows.ts';
import type { LeaderMemory } from './memory/region-knowledge.ts';
import { enterRegion } from './region-door.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import type { RecordSnapshot, RegionView } from './region-storage.ts';
import type { RequestScope } from './request-scope.ts';
import { readFarBack, readKey, snapshotRefusal } from './steps/read.ts';
import { scanRegion } from './steps/scan.ts';

/**
 * Answers gets and scans. An entry of a collection that has expired is left out. Its expiry is committed before the answer leaves,
 * so that a later leader whose clock is behind does not bring the entry back.
 */
export class SnapshotReads {
  readonly #steps: RegionSteps;
  readonly #writer: EntryWriter;
  readonly #confirmed: ConfirmedSnapshots;

  constructor(steps: RegionSteps, writer: EntryWriter) {
    this.#steps = steps;
    this.#writer = writer;
    this.#confirmed = new ConfirmedSnapshots(steps);
  }

  async get(request: kvrpcpb.WholeGetRequest): Promise<kvrpcpb.GetResponse> {
    const steps = this.#steps;
    const { create } = kvrpcpb.GetResponse;
    const context = contextOf(request);
    let seen = steps.enter(request, { keys: [request.key] });
    if (seen.type === 'refused') return create({ regionError: seen.error });
    steps.maxReadTs.raise(request.version);
    const before = steps.maxReadTs.beforeKey(request.key, request.version);
    if (before !== undefined) {
      await before;
      seen = steps.storage.view(context);
    }
    if (seen.type === 'refused') return create({ regionError: seen.error });
    const needsNoQuorum = request.isUnconfirmed === true || seen.value.confirmAtOnce?.() === true;
    const confirming = needsNoQuorum ? undefined : this.#confirmed.confirm(context, seen.value, request.version);
    if (confirming !== undefined) {
      const regionError = await confirming;
      if (regionError !== undefined) return create({ regionError });
      seen = steps.storage.view(context);
    }
    const prepared = steps.prepared(context, seen);
    const view = steps.withSafePoint(prepared instanceof Promise ? await prepared : prepared);
    if (view.type === 'refused') return create({ regionError: view.error });
    const response =
      readKey(request, steps.scopeOf(view.value)) ??
      (await steps.withSnapshot(request, create, (snapshot, safePoint) => readFarBack(request, snapshot, safePoint)));
    if (!isEntryKey(request.key) || !this.#hasExpired(response.value, request))
      return request.withEntry === true ? this.#withEntry(request, response) : response;
    const refusal = await this.#writer.expire(context, [request.key]);
    return create(refusal === undefined ? { notFound: true } : { regionError: refusal });
  }

  /** With `seesExpired` the scan returns expired entries too, and leaves them to the sweeper. */
  async scan(request: kvrpcpb.WholeScanRequest, seesExpired = false): Promise<kvrpcpb.WholeScanResponse> {
    if (request.version === leaderTimestamp) return this.#scanNow(request);
    const steps = this.#steps;
    const { create } = kvrpcpb.ScanResponse;
    const { endKey, startKey, version } = request;
    const context = contextOf(request);
    const entered = steps.enter(request, { ranges: [request] });
    if (entered.type === 'refused') return create({ regionError: entered.error });
    steps.maxReadTs.raise(version);
    await steps.maxReadTs.beforeRange(startKey, endKey, version);
    const view = steps.storage.view(context);
    const memoryBefore = view.type === 'done' ? steps.knowledge.memory(view.value) : undefined;
    const recorder = memoryBefore?.tombstones.record();
    const locks = memoryBefore?.locked.beginReading();
    const hasHistoryFamily = steps.knowledge.features.allows('historyFamily');
    const expired: Uint8Array[] = [];
    const isExpired = (key: Uint8Array, value: Uint8Array): boolean => {
      return !seesExpired && isEntryKey(key) && this.#hasExpired(value, request) && expired.push(key) > 0;
    };
    const read = async (snapshot: RecordSnapshot, safePoint: bigint, memory: LeaderMemory) => {
      const error = snapshotRefusal(version, safePoint);
      if (error !== undefined) return create({ pairs: [kvrpcpb.KvPair.create({ error })] });
      const mayBeLocked = memory === memoryBefore ? locks?.mayBeLocked : undefined;
      const help = {
        limits: steps.limits,
        tombstones: memory.tombstones,
        recorder,
        isExpired,
        mayBeLocked,
        hasHistoryFamily,
      };
      return scanRegion(snapshot, request, help);
    };
    const response = await steps.withSnapshot(request, create, read, request).finally(() => {
      recorder?.end();
      locks?.end();
    });
    if (memoryBefore?.tombstones.takeLearned() === true && hasHistoryFamily) this.#saveTombstoneRuns(context);
    const regionError = expired.length === 0 ? undefined : await this.#writer.expire(context, expired);
    if (regionError !== undefined) return create({ regionError });
    const { withCatalog = false, withEntries = false } = request;
    if ((!withCatalog && !withEntries) || response.regionError !== undefined) return response;
    return { ...response, followed: followRows(steps, request, response, readAsLeader(steps, context, version)) };
  }

  #withEntry(request: kvrpcpb.WholeGetRequest, row: kvrpcpb.GetResponse): kvrpcpb.GetResponse {
    if (row.error !== undefined || row.regionError !== undefined) return row;
    const read = readAsLeader(this.#steps, contextOf(request), request.version);
    return { ...row, followed: followRow(this.#steps, request.key, row, read) };
  }

  /** Begins a snapshot for the client. Its timestamp is fetched after the call and before the confirmation, as a client's own would be. */
  async #scanNow(request: kvrpcpb.WholeScanRequest): Promise<kvrpcpb.WholeScanResponse> {
    const { create } = kvrpcpb.ScanResponse;
    const context = contextOf(request);
    const version = await this.#steps.freshTimestamp();
    if (version === undefined) return create();
    if (request.limit > 0) return { ...(await this.scan({ ...request, version })), version };
    // A client of 0.5.0 asks for no pairs in order to get a transaction's start timestamp.
    const entered = enterRegion(this.#steps.storage, context, { ranges: [request] });
    if (entered.type === 'refused') return create({ regionError: entered.error });
    return create({ version });
  }

  /** A read of the past sees an entry that was alive then. */
  #hasExpired(
    value: Uint8Array,
    { isOfPast, pastLeadMs = 0, version }: Pick<kvrpcpb.GetRequest, 'isOfPast' | 'pastLeadMs' | 'version'>,
  ): boolean {
    return (
      this.#steps.hasExpired(value) && (isOfPast !== true || (expiryOf(value) ?? 0) <= timeOf(version, pastLeadMs))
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
