import { kvrpcpb } from '@flotilla/protocol';
import { isEntryKey } from '@flotilla/region';
import type { EntryWriter } from './entries/entry-writer.ts';
import { isListable, listOf, scanListed } from './memory/listed-scan.ts';
import { readFarBack, readKey, snapshotRefusal } from './read.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import { scanRegion } from './scan.ts';

/**
 * Answers gets and scans. An entry of a collection that has expired is left out. Its expiry is committed before the answer leaves,
 * so that a later leader whose clock is behind does not bring the entry back.
 */
export class SnapshotReads {
  readonly #steps: RegionSteps;
  readonly #writer: EntryWriter;

  constructor(steps: RegionSteps, writer: EntryWriter) {
    this.#steps = steps;
    this.#writer = writer;
  }

  async get(request: kvrpcpb.WholeGetRequest): Promise<kvrpcpb.GetResponse> {
    const steps = this.#steps;
    const { create } = kvrpcpb.GetResponse;
    const context = contextOf(request);
    steps.horizon.raise(request.version);
    const before = steps.horizon.beforeKey(request.key, request.version);
    if (before !== undefined) await before;
    let seen = steps.storage.view(context);
    if (seen.type === 'refused' || seen.value.confirmAtOnce?.() !== true) {
      const regionError = await steps.storage.confirm(context);
      if (regionError !== undefined) return create({ regionError });
      seen = steps.storage.view(context);
    }
    const prepared = steps.prepared(context, seen);
    const view = steps.withSafePoint(prepared instanceof Promise ? await prepared : prepared);
    if (view.type === 'refused') return create({ regionError: view.error });
    const response =
      readKey(request, steps.scopeOf(view.value)) ??
      (await steps.withSnapshot(request, create, (snapshot, safePoint) => readFarBack(request, snapshot, safePoint)));
    if (!isEntryKey(request.key) || !steps.hasExpired(response.value)) return response;
    const refusal = await this.#writer.expire(context, [request.key]);
    return create(refusal === undefined ? { notFound: true } : { regionError: refusal });
  }

  /** With `seesExpired` the scan returns expired entries too, and leaves them to the sweeper. */
  async scan(request: kvrpcpb.WholeScanRequest, seesExpired = false): Promise<kvrpcpb.WholeScanResponse> {
    const steps = this.#steps;
    const { create } = kvrpcpb.ScanResponse;
    const { endKey, startKey, version } = request;
    const context = contextOf(request);
    steps.horizon.raise(version);
    await steps.horizon.beforeRange(startKey, endKey, version);
    const view = steps.storage.view(context);
    const surveyed = view.type === 'done' ? steps.knowledge.memory(view.value) : undefined;
    const survey = surveyed?.dead.survey();
    const expired: Uint8Array[] = [];
    const isExpired = (key: Uint8Array, value: Uint8Array): boolean => {
      return !seesExpired && isEntryKey(key) && steps.hasExpired(value) && expired.push(key) > 0;
    };
    const response = await steps
      .withSnapshot(request, create, async (snapshot, safePoint, memory, confirmed) => {
        const error = snapshotRefusal(version, safePoint);
        if (error !== undefined) return create({ pairs: [kvrpcpb.KvPair.create({ error })] });
        const usesLists = !seesExpired && memory === surveyed && isListable(request);
        const listed = usesLists ? scanListed(request, steps, confirmed, isExpired) : undefined;
        if (listed !== undefined) {
          steps.hits.keyLists += 1;
          return listed;
        }
        const names = usesLists ? [] : undefined;
        const help = { limits: steps.limits, dead: memory.dead, survey, names, isExpired };
        const scanned = await scanRegion(snapshot, request, help);
        const written = survey?.written();
        if (names !== undefined && written !== undefined)
          steps.caches.lists.add(memory, listOf(request, scanned, names), written);
        return scanned;
      })
      .finally(() => survey?.end());
    const regionError = expired.length === 0 ? undefined : await this.#writer.expire(context, expired);
    return regionError === undefined ? response : create({ regionError });
  }
}
