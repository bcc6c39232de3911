import type { kvrpcpb } from '@flotilla/protocol';
import { readInView, withFollowed } from '../indexes/followed-rows.ts';
import { checkRegion, type NamedKeys } from '../region-check.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import { spanOfKey, spanOfScan } from '../request-span.ts';
import type { ConfirmedSnapshots } from './confirmed-snapshots.ts';
import { isAnswer, scanRows } from './row-scan.ts';
import { expiryBoundOf } from './view-scan.ts';

/**
 * The reads of a client in the store's process, which return at once. They answer what needs no wait and no write, as `SnapshotReads` would.
 * All else is left to a request, which also words the refusals.
 */
export class DirectReads {
  readonly #steps: RegionSteps;
  readonly #confirmed: ConfirmedSnapshots;

  constructor(steps: RegionSteps, confirmed: ConfirmedSnapshots) {
    this.#steps = steps;
    this.#confirmed = confirmed;
  }

  /** The answers for the first keys, up to one that cannot be read at once. */
  get(context: kvrpcpb.Context, keys: readonly Uint8Array[], version: bigint): kvrpcpb.GetResponse[] {
    const answers: kvrpcpb.GetResponse[] = [];
    const view = this.#enter(context, {}, version);
    if (view === undefined) return answers;
    const read = readInView(this.#steps, view, version);
    for (let bytes = 0; answers.length < keys.length && bytes < this.#steps.limits.bytesPerScan;) {
      const answer = read(keys[answers.length] as Uint8Array);
      if (answer === undefined) break;
      answers.push(answer);
      bytes += answer.value.length;
    }
    if (answers.length > 0) view.meter?.noteRequest('read', keys.slice(0, answers.length), spanOfKey);
    return answers;
  }

  /** `undefined` unless the row cache answers the scan. */
  scan(request: kvrpcpb.ScanRequest): kvrpcpb.ScanResponse | undefined {
    const steps = this.#steps;
    const { endKey, startKey, version } = request;
    const context = contextOf(request);
    const ranges = [request];
    const view = request.limit > steps.limits.rowsPerScan ? undefined : this.#enter(context, { ranges }, version);
    if (view === undefined || steps.maxReadTs.beforeRange(startKey, endKey, version) !== undefined) return undefined;
    const expiredUpToMs = expiryBoundOf(request, steps.nowMs());
    const outcome = scanRows({ steps, context, view, request, limits: steps.limits, expiredUpToMs, expired: [] });
    if (!isAnswer(outcome)) return undefined;
    view.meter?.noteRequest('scan', ranges, spanOfScan);
    return withFollowed(steps, context, steps.limits, request, outcome);
  }

  /** The view of a leader that is prepared and confirmed already. Later commits stay out of the snapshot. */
  #enter(context: kvrpcpb.Context, named: NamedKeys, version: bigint): RegionView | undefined {
    const steps = this.#steps;
    const seen = checkRegion(steps.storage, context, named);
    if (seen.type === 'refused' || !steps.knowledge.knowsReads(seen.value)) return undefined;
    const view = seen.value;
    if (view.confirmAtOnce?.() !== true && !this.#confirmed.admits(view, version)) return undefined;
    steps.countRequest(context, view);
    steps.maxReadTs.raise(version);
    return view;
  }
}
