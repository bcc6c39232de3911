import { compareKeys, keyText } from '@flotilla/region';
import { KeyRecords } from './key-records.ts';
import type { KnownKeys } from './known-keys.ts';
import { RecordChanges } from './record-changes.ts';
import type { RegionView } from './region-storage.ts';

/** The records that one request reads and changes. Its keys are latched, so that nobody else changes them meanwhile. */
export class RequestScope {
  readonly changes = new RecordChanges();
  /** Versions up to here may have been collected; 0 when none ever were. */
  readonly safePoint: bigint;
  readonly #view: RegionView;
  readonly #known: KnownKeys;

  constructor(view: RegionView, safePoint: bigint, known: KnownKeys) {
    this.#view = view;
    this.#known = known;
    this.safePoint = safePoint;
  }

  records(key: Uint8Array): KeyRecords {
    const name = keyText(key);
    return new KeyRecords(key, name, this.#view, this.#known.get(name, this.#view));
  }
}

/** Each key once, in its first place. */
export function distinctKeys(keys: readonly Uint8Array[]): readonly Uint8Array[] {
  if (isAscending(keys, (key) => key)) return keys;
  return [...new Map(keys.map((key) => [keyText(key), key])).values()];
}

/** Keeps only the last of the items with the same key, at that item's position. */
export function lastOfEach<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array): readonly Item[] {
  if (isAscending(items, keyOf)) return items;
  const last = new Map<string, Item>();
  for (const item of items) {
    const name = keyText(keyOf(item));
    last.delete(name);
    last.set(name, item);
  }
  return [...last.values()];
}

/** Clients send their keys in ascending order, which shows quickly that none comes twice. */
function isAscending<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array): boolean {
  return items.every((item, at) => at === 0 || compareKeys(keyOf(items[at - 1] as Item), keyOf(item)) < 0);
}
