// Checks the writes that clients of release 0.9 make beside indexes with rows 5. See `former-writers.ts` of `txn-format`.
import { errorpb } from '@flotilla/protocol';
import { decodeCatalog, FormerWriters, hasCurrentRows, IndexRows, indexedEntry } from '@flotilla/txn-format';

/** One entry with its stored values before and after a write. */
export interface EntryReplacement {
  readonly key: Uint8Array;
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
}

interface Checks {
  readonly schemaVersion: bigint;
  readonly indexes: readonly FormerWriters[];
}

/** A store forgets all catalogs when it has read so many bytes of them. */
const maxBytes = 32 * 1024 * 1024;
const bytesPerCatalog = 4 * 1024;

/** The indexes of the collections to which such clients write. */
export class FormerWrites {
  readonly #checks = new Map<string, Checks>();
  #bytes = 0;

  /** Takes in a catalog that has at least this schema version. */
  note(collection: string, schemaVersion: bigint, catalog: Uint8Array | undefined): void {
    if (this.#bytes > maxBytes) {
      this.#checks.clear();
      this.#bytes = 0;
    }
    this.#bytes += bytesPerCatalog + (catalog?.length ?? 0);
    const current = decodeCatalog(catalog).indexes.filter(hasCurrentRows);
    const indexes = current.map((index) => new FormerWriters(new IndexRows(collection, index)));
    this.#checks.set(collection, { schemaVersion, indexes });
  }

  /** The refusal of a write, or `'unknown'` until the catalog has been noted. */
  refusalOf(collection: string, schemaVersion: bigint, write: EntryReplacement): errorpb.Error | 'unknown' | undefined {
    const checks = this.#checks.get(collection);
    if (checks?.schemaVersion !== schemaVersion) return 'unknown';
    const { key } = write;
    const [before, after] = [write.before, write.after].map((value) => value && indexedEntry({ key, value }));
    const unkept = checks.indexes.find((index) => !index.canWrite(before, after));
    if (unkept === undefined) return undefined;
    const place = `index ${JSON.stringify(unkept.rows.index.name)} of collection ${JSON.stringify(collection)}`;
    const message = `this version of the client cannot keep the rows that the entry has in ${place}; upgrade the client to release 0.10 or later`;
    return errorpb.Error.create({ message, invalidRequest: { field: 'index_rows', reason: message } });
  }
}
