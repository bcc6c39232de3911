// Clients keep indexes, in the transactions that write the entries. A leader's part is to refuse the writers that would not: each
// write names the generation of indexes that it keeps, and the leader compares that with the collection's gate, which it has in memory.
//
// A leader reads a collection's catalog once for each term and version of its region. The catalog lies just before the entries, so only
// the collection in whose middle a region begins has it elsewhere. For that one the leader asks the catalog's region, and records the
// answer in its own, so that later leaders depend on no other region.
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, entriesPrefix, indexJobsPrefix, keyText, successorOf } from '@flotilla/region';
import { clusterKeyOf, decodeCatalog, indexMismatch } from '@flotilla/txn-format';
import { storedIn } from '../entries/entry-step.ts';
import type { LeaderMemory } from '../memory/region-knowledge.ts';
import { KeyRecords } from '../records/key-records.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import { type Gate, readGate, recordGate } from './gate-record.ts';

/** What the gates of a store need from outside its regions. */
export interface CatalogSource {
  readonly clusterId: number;
  /** The latest committed value of a catalog. */
  read(key: Uint8Array): Promise<Uint8Array | undefined>;
  /** Hears that there may be unfinished work on indexes. */
  noteWork(): void;
  close(): void;
}

type Refusal = errorpb.Error | undefined;

/** The gates that one leader knows, by the `keyText` of a collection's prefix less its last byte. */
interface RegionGates {
  readonly known: Map<string, Gate>;
  learning: Promise<Refusal> | undefined;
}

/** A leader that has met more collections forgets their gates, and reads them again. */
const maxGates = 4_096;
const [entriesText, jobsText] = [keyText(entriesPrefix), keyText(indexJobsPrefix)];

const gateUnknown = errorpb.Error.create({
  message: 'the leader has not learned yet whether the collection has indexes',
  serverIsBusy: { reason: "the region of the collection's first key does not answer" },
});

/** Knows, for the regions that a store leads, which generation of indexes the writers of each collection have to keep. */
export class IndexGates {
  readonly source: CatalogSource | undefined;
  readonly #steps: RegionSteps;
  readonly #regions = new WeakMap<LeaderMemory, RegionGates>();

  /** A store without a source has all catalogs in the regions of their collections. */
  constructor(steps: RegionSteps, source: CatalogSource | undefined) {
    this.#steps = steps;
    this.source = source;
  }

  /** `name` is the `keyText` of a key for which `isEntryKey` holds. Sets `scope.awaited` where the answer is provisional. */
  refusalOf(name: string, generation: bigint, view: RegionView, scope: RequestScope): Refusal {
    const end = name.startsWith(entriesText) ? name.indexOf('\xff', entriesText.length) : -1;
    if (end < 0) {
      if (name.startsWith(jobsText)) this.onIndexWork();
      return undefined;
    }
    const stem = name.slice(0, end);
    const gate = this.#gatesOf(view).known.get(stem) ?? this.#load(stem, view, scope);
    if (gate === undefined || generation > gate.generation) {
      scope.awaited = (context) => this.raise(context, stem, generation);
      return gateUnknown;
    }
    const isKept = generation === gate.generation || (generation === 0n && !gate.hasIndexes);
    return isKept ? undefined : mismatchOf(stem);
  }

  /** Tells the source that there may be unfinished work on indexes. */
  onIndexWork(): void {
    this.source?.noteWork();
  }

  /** Reads the catalog unless the gate has reached `generation`. Refuses a generation that the catalog has not reached either. */
  async raise(context: kvrpcpb.Context, stem: string, generation: bigint): Promise<Refusal> {
    let hasRead = false;
    while (true) {
      const view = this.#steps.storage.view(context);
      if (view.type === 'refused') return view.error;
      const gates = this.#gatesOf(view.value);
      if ((gates.known.get(stem)?.generation ?? -1n) >= generation) return undefined;
      if (hasRead) return gates.known.has(stem) ? mismatchOf(stem) : gateUnknown;
      if (this.#isNear(stem, view.value)) {
        this.#load(stem, view.value, this.#steps.scopeOf(view.value));
        hasRead = true;
        continue;
      }
      // A read that is under way may have begun before the generation was committed.
      hasRead = gates.learning === undefined;
      gates.learning ??= this.#learn(context, stem, gates).finally(() => {
        gates.learning = undefined;
      });
      const refusal = await gates.learning;
      if (refusal !== undefined) return refusal;
    }
  }

  #gatesOf(view: RegionView): RegionGates {
    const memory = this.#steps.knowledge.memory(view);
    let gates = this.#regions.get(memory);
    if (gates === undefined) {
      gates = { known: new Map(), learning: undefined };
      this.#regions.set(memory, gates);
    }
    return gates;
  }

  #isNear(stem: string, view: RegionView): boolean {
    return this.source === undefined || compareKeys(clusterKeyOf(catalogKeyOf(stem)), view.startKey) >= 0;
  }

  /** Reads a gate from the region's own data; `undefined` if that does not have it. */
  #load(stem: string, view: RegionView, scope: RequestScope): Gate | undefined {
    const key = catalogKeyOf(stem);
    // Not `scope.records`: a store without a source also reads the catalogs in its other regions.
    const gate = this.#isNear(stem, view)
      ? gateOf(storedIn(new KeyRecords(key, keyText(key), view, scope, undefined))?.value)
      : readGate(view, (this.source as CatalogSource).clusterId, stem);
    const { known } = this.#gatesOf(view);
    if (known.size >= maxGates) known.clear();
    if (gate !== undefined) known.set(stem, gate);
    return gate;
  }

  /** Asks the catalog's region. The gate counts once it is recorded, so that no later leader finds an older one than this leader has used. */
  async #learn(context: kvrpcpb.Context, stem: string, gates: RegionGates): Promise<Refusal> {
    const source = this.source as CatalogSource;
    const key = catalogKeyOf(stem);
    const gate = await source.read(key).then(gateOf, (error: unknown) => {
      this.#steps.runtime.logger.debug("a collection's indexes could not be read", {
        regionId: context.regionId,
        error,
      });
    });
    if (gate === undefined) return gateUnknown;
    const { create } = kvrpcpb.FenceEntriesResponse;
    const decide = ({ changes }: RequestScope, view: RegionView) => {
      // Another leader may have recorded a later gate meanwhile.
      if (this.#gatesOf(view) !== gates) return create({ regionError: gateUnknown });
      recordGate(changes, view, source.clusterId, stem, gate);
      return create();
    };
    // The latch stays held while the outcome of an earlier write of the record is unknown.
    const { regionError } = await this.#steps.change({ context }, create, {
      keys: [],
      recordLatch: successorOf(key),
      decide,
    });
    if (regionError === undefined) gates.known.set(stem, gate);
    return regionError;
  }
}

function catalogKeyOf(stem: string): Uint8Array {
  return Buffer.from(`${stem}\xfe`, 'latin1');
}

function gateOf(catalog: Uint8Array | undefined): Gate {
  const { generation, indexes } = decodeCatalog(catalog);
  return { generation: BigInt(generation), hasIndexes: indexes.length > 0 };
}

function mismatchOf(stem: string): errorpb.Error {
  return errorpb.Error.create(indexMismatch(Buffer.from(stem.slice(entriesText.length), 'latin1').toString()));
}
