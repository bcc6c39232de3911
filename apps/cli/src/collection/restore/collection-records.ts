// Picks the records of one collection out of a backup. A transaction that was committing at the backup's moment has left locks, and its fate
// is recorded at other keys, which may lie in any collection. A second reading fetches those, in the rare case that there are any.
import { BackupContents, type BackupFile } from '@flotilla/archive';
import type { flotillapb, raft_serverpb } from '@flotilla/protocol';
import { collectionPrefix, compareKeys, indexCatalogKey, prefixEnd, transactionalKeyLength } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/transaction';
import { decodeLock } from '@flotilla/transaction/store';

/** Some of the pairs of a page, and how far the backup has been read. */
export interface PickedPage {
  readonly cf: string;
  readonly pairs: readonly raft_serverpb.KeyValue[];
  readonly offset: number;
}

/** The records that decide which entries and indexes a collection has. Ends only if the whole backup is as it was written. */
export async function* collectionRecords(
  source: Pick<BackupFile, 'bytes' | 'pages'>,
  name: string,
): AsyncGenerator<PickedPage> {
  // A pipe cannot be read again, so all keys of transactions are kept.
  if (source.bytes === undefined) return yield* picked(source, (key) => transactionalKeyLength(key) > 0);
  const start = clusterKeyOf(indexCatalogKey(name));
  const end = clusterKeyOf(prefixEnd(collectionPrefix(name)));
  const isOwn = (key: Uint8Array): boolean => compareKeys(start, key) <= 0 && compareKeys(key, end) < 0;
  const locks = new OpenLocks(isOwn);
  yield* picked(source, isOwn, (page) => locks.see(page));
  const deciding = locks.decidingKeys();
  if (deciding.size > 0) yield* picked(source, (key) => deciding.has(nameOf(key)));
}

async function* picked(
  source: Pick<BackupFile, 'pages'>,
  isWanted: (key: Uint8Array) => boolean,
  see?: (page: flotillapb.CutPage) => void,
): AsyncGenerator<PickedPage> {
  // It refuses the backup of a cluster that was half restored.
  const contents = new BackupContents();
  for await (const { offset, page } of source.pages()) {
    contents.see(page, offset);
    see?.(page);
    yield { cf: page.cf, pairs: page.pairs.filter(({ key }) => isWanted(key)), offset };
  }
}

/** The transactions that have locks in a backup. */
class OpenLocks {
  readonly #isOwn: (key: Uint8Array) => boolean;
  /** The primary keys of those with a lock in the collection. */
  readonly #primaries = new Set<string>();
  /** By primary key, the other keys of each async commit, which is committed once all of them are locked. */
  readonly #secondaries = new Map<string, readonly string[]>();

  constructor(isOwn: (key: Uint8Array) => boolean) {
    this.#isOwn = isOwn;
  }

  see({ cf, pairs }: flotillapb.CutPage): void {
    if (cf !== 'lock') return;
    for (const { key, value } of pairs) {
      // The family also has the marks of entries that expire.
      if (transactionalKeyLength(key) !== key.length) continue;
      const { primary, secondaries = [] } = decodeLock(value);
      if (this.#isOwn(key)) this.#primaries.add(nameOf(clusterKeyOf(primary)));
      if (secondaries.length > 0) this.#secondaries.set(nameOf(key), secondaries.map(clusterKeyOf).map(nameOf));
    }
  }

  /** The keys outside the collection whose records say what becomes of the locks inside it. */
  decidingKeys(): ReadonlySet<string> {
    const keys = [...this.#primaries].flatMap((primary) => [primary, ...(this.#secondaries.get(primary) ?? [])]);
    return new Set(keys.filter((key) => !this.#isOwn(Buffer.from(key, 'latin1'))));
  }
}

/** The same text for all records of one transactional key. */
function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, transactionalKeyLength(key)).toString('latin1');
}
