import { decodeLock, decodeWrite, isLockRecord } from '@flotilla/mvcc';
import type { raft_serverpb } from '@flotilla/protocol';
import { collectionOfCatalog } from '@flotilla/region';
import { decodeCatalog, hasIndexKinds, isVersionKey, pooledUserKeyOf, versionOf } from '@flotilla/txn-format';

/** What a transaction has written to a key. */
interface WrittenValue {
  readonly start: bigint;
  readonly value: Uint8Array;
}

/** Follows the index catalogs among the records of a backup, which come in any order. A catalog that is being committed counts. */
export class BackupCatalogs {
  readonly #newest = new Map<string, { readonly start: bigint; readonly hasIndexKinds: boolean }>();

  /** The collections that have an index with options or `where`. */
  get withIndexKinds(): string[] {
    return [...this.#newest].filter(([, catalog]) => catalog.hasIndexKinds).map(([name]) => name);
  }

  see(family: string, record: raft_serverpb.KeyValue): void {
    const key = pooledUserKeyOf(record.key);
    const name = key && collectionOfCatalog(key);
    if (name === undefined) return;
    const written = valueIn(family, record);
    if (written === undefined || written.start < (this.#newest.get(name)?.start ?? 0n)) return;
    this.#newest.set(name, { start: written.start, hasIndexKinds: hasIndexKinds(decodeCatalog(written.value)) });
  }
}

/** A short value lies in its lock or its write record, and a long one in the default family. */
function valueIn(family: string, { key, value }: raft_serverpb.KeyValue): WrittenValue | undefined {
  if (family === 'default' && isVersionKey(key)) return { start: versionOf(key), value };
  const isWrite = family === 'write' && isVersionKey(key);
  const record = isWrite ? decodeWrite(value) : isLockRecord(family, key) ? decodeLock(value) : undefined;
  return record?.value && { start: record.start, value: record.value };
}
