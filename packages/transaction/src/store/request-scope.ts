import { keyText } from '@flotilla/region';
import { KeyRecords } from './key-records.ts';
import { RecordChanges } from './record-changes.ts';
import type { RecordReader } from './region-storage.ts';

/** The records that one request reads and changes. Its keys are latched, so that nobody else changes them meanwhile. */
export class RequestScope {
  readonly changes = new RecordChanges();
  /** Versions up to here may have been collected; 0 when none ever were. */
  readonly safePoint: bigint;
  readonly #reader: RecordReader;

  constructor(reader: RecordReader, safePoint: bigint) {
    this.#reader = reader;
    this.safePoint = safePoint;
  }

  records(key: Uint8Array): KeyRecords {
    return new KeyRecords(key, this.#reader);
  }
}

/** Each key once, in its first place. */
export function distinctKeys(keys: readonly Uint8Array[]): Uint8Array[] {
  if (keys.length < 2) return [...keys];
  return [...new Map(keys.map((key) => [keyText(key), key])).values()];
}

/** Keeps only the last of the items with the same key, at that item's position. */
export function lastOfEach<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array): Item[] {
  if (items.length < 2) return [...items];
  const last = new Map<string, Item>();
  for (const item of items) {
    const name = keyText(keyOf(item));
    last.delete(name);
    last.set(name, item);
  }
  return [...last.values()];
}
