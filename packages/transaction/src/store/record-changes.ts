import type { ColumnFamily } from '@flotilla/engine';
import type { RecordChange } from './region-storage.ts';
import type { Newest } from './write-record.ts';

/** The changes of a request, which take effect together or not at all. */
export class RecordChanges {
  readonly list: RecordChange[] = [];
  /** The keys that the changes leave committed and without a lock, by their `keyText`. */
  readonly committed: (Newest & { readonly name: string })[] = [];

  put(family: ColumnFamily, key: Uint8Array, value: Uint8Array): void {
    this.list.push({ family, key, value });
  }

  delete(family: ColumnFamily, key: Uint8Array): void {
    this.list.push({ family, key, value: undefined });
  }
}
