import { asBuffer, type mvccpb } from '@flotilla/protocol';
import { createKeyTextMap, type KeyTextMap } from '@flotilla/region';
import { assert, firstWhere } from '@flotilla/runtime';
import type { RecordPlace } from './record-key.ts';
import type { Steps } from './steps.ts';

/** A key as a string of one character for each byte: strings compare as the bytes do, and are the faster keys of maps. */
export type KeyText = string;

/** The key as a string. */
export function textOf(key: Uint8Array): KeyText {
  return asBuffer(key).toString('latin1');
}

/** The string as a key. */
export function keyOf(text: KeyText): Uint8Array {
  return Buffer.from(text, 'latin1');
}

/** Above every key. */
export const endOfKeys: KeyText = '\u0100';

/** One key, or the keys from `start` up to but without `end`. */
export interface TextRange {
  readonly start: KeyText;
  /** `undefined` for `start` alone. */
  readonly end: KeyText | undefined;
}

/** A range as etcd's messages have it: no end for one key, a zero byte for the end of the key space. */
export function textRangeOf(key: Uint8Array, rangeEnd: Uint8Array): TextRange {
  if (rangeEnd.length === 0) return { start: textOf(key), end: undefined };
  return { start: textOf(key), end: rangeEnd.length === 1 && rangeEnd[0] === 0 ? endOfKeys : textOf(rangeEnd) };
}

/** Whether the range holds the key. */
export function isInTextRange(key: KeyText, range: TextRange): boolean {
  return range.end === undefined ? key === range.start : key >= range.start && key < range.end;
}

/** The index entry of one change of one key; the rest is in the change's record. */
export interface Version extends RecordPlace {
  readonly createRevision: number;
  /** Writes since the key was made; 0 marks a deletion. */
  readonly version: number;
  readonly lease: bigint;
  /** The length of the record. */
  readonly bytes: number;
  /** The record, for as long as the change is recent or not in the database yet. */
  record: Uint8Array | undefined;
}

/** The index entry of a stored change, whose record decodes to `kv`. */
export function versionOf(
  { revision, sub }: RecordPlace,
  kv: mvccpb.KeyValue,
  bytes: number,
  record: Version['record'],
): Version {
  const { createRevision, version, lease } = kv;
  return { revision, sub, createRevision: Number(createRevision), version: Number(version), lease, bytes, record };
}

/** One key and its changes, of which the oldest ones may be purged. */
export class KeyHistory {
  readonly key: KeyText;
  #versions: Version[] = [];
  #first = 0;

  constructor(key: KeyText) {
    this.key = key;
  }

  /** The last change; a history that the index holds is never empty. */
  get last(): Version {
    return this.#versions[this.#versions.length - 1] as Version;
  }

  /** The last change, unless it deleted the key. */
  get live(): Version | undefined {
    const last = this.last;
    return last.version === 0 ? undefined : last;
  }

  get isEmpty(): boolean {
    return this.#first === this.#versions.length;
  }

  /** The changes that are not purged, the oldest first. */
  get versions(): readonly Version[] {
    return this.#versions.slice(this.#first);
  }

  add(version: Version): void {
    // `push` reserves room for sixteen more, which most keys never have.
    if (this.#versions.length < 8) this.#versions = this.#versions.toSpliced(this.#versions.length, 0, version);
    else this.#versions.push(version);
  }

  /** Takes the oldest change away, which has to be `version`. */
  purge(version: Version): void {
    assert(this.#versions[this.#first] === version, 'only the oldest change of a key can be purged', {
      revision: version.revision,
    });
    this.#first += 1;
    if (this.#first * 2 < this.#versions.length) return;
    this.#versions = this.#versions.slice(this.#first);
    this.#first = 0;
  }

  /** The last change of a revision up to `revision`. */
  at(revision: number): Version | undefined {
    const { last } = this;
    return last.revision <= revision ? last : this.before({ revision: revision + 1, sub: 0 });
  }

  /** The last change before a place in the history. */
  before(place: RecordPlace): Version | undefined {
    const low = firstWhere(this.#first, this.#versions.length, (index) => {
      const { revision, sub } = this.#versions[index] as Version;
      return revision > place.revision || (revision === place.revision && sub >= place.sub);
    });
    return low === this.#first ? undefined : this.#versions[low - 1];
  }
}

type KeyTree = KeyTextMap<KeyHistory>;

/** A node of sorted-btree 2.1: `keys` are those of a leaf, or the last one of each child. */
interface TreeNode {
  readonly keys: readonly KeyText[];
  readonly children?: readonly TreeNode[];
  /** The number of keys below the node; stored, not counted. */
  size(): number;
}

/** How many keys of the tree are below `key`, in the time of a look-up. */
function rankOf(tree: KeyTree, key: KeyText): number {
  let rank = 0;
  let node: TreeNode | undefined = (tree as unknown as { readonly _root: TreeNode })._root;
  while (node !== undefined) {
    const { children, keys }: TreeNode = node;
    const low = firstWhere(0, keys.length, (index) => (keys[index] as KeyText) >= key);
    if (children === undefined) return rank + low;
    for (let before = 0; before < low; before += 1) rank += (children[before] as TreeNode).size();
    node = children[low];
  }
  return rank;
}

/** Bytes of the heap for a key beside its text, and for a change with its place in the purge queue. Measured on Node.js 20. */
const keyHeapBytes = 150;
const versionHeapBytes = 150;
/** What the deletion of a key needs until it is written. One command may delete all keys. */
const deletionHeapBytes = 750;

/** Keys that one step of a walk visits. */
const stepKeys = 8_192;

/** Every key that has a change which is not purged, in byte order. */
export class KeyIndex {
  readonly #tree: KeyTree = createKeyTextMap();
  /** The keys whose last change is a deletion. */
  readonly #deleted: KeyTree = createKeyTextMap();
  #heapBytes = 0;
  #recordBytes = 0;
  #addedBytes = 0;
  #versions = 0;

  /** An estimate of the memory that the index needs, with room for deleting its keys. */
  get heapBytes(): number {
    return this.#heapBytes + (this.#tree.size - this.#deleted.size) * deletionHeapBytes;
  }

  /** The length of the records of all changes. */
  get recordBytes(): number {
    return this.#recordBytes;
  }

  /** The length of all records that the index has taken in, purged ones too. */
  get addedBytes(): number {
    return this.#addedBytes;
  }

  /** The number of changes held. */
  get versions(): number {
    return this.#versions;
  }

  /** Keys held, deleted ones too. */
  get size(): number {
    return this.#tree.size;
  }

  get(key: KeyText): KeyHistory | undefined {
    return this.#tree.get(key);
  }

  /** The history of a key, made when there is none; a change has to be added to it at once. */
  getOrMake(key: KeyText): KeyHistory {
    const found = this.#tree.get(key);
    if (found !== undefined) return found;
    const made = new KeyHistory(key);
    this.#tree.set(key, made);
    this.#heapBytes += keyHeapBytes + key.length;
    return made;
  }

  /** Adds a change to a key's history, which the index holds. */
  addVersion(history: KeyHistory, version: Version): void {
    const wasDeleted = !history.isEmpty && history.live === undefined;
    history.add(version);
    this.#count(version, 1);
    if (version.version === 0) this.#deleted.set(history.key, history);
    else if (wasDeleted) this.#deleted.delete(history.key);
  }

  /** Takes in a history that was filled elsewhere, of a key that the index does not hold; quickest in the order of the keys. */
  insert(history: KeyHistory): void {
    this.#tree.set(history.key, history);
    this.#heapBytes += keyHeapBytes + history.key.length;
    for (const version of history.versions) this.#count(version, 1);
    if (history.last.version === 0) this.#deleted.set(history.key, history);
  }

  /** Takes a key's oldest change away, and the key with its last one. */
  purge(history: KeyHistory, version: Version): void {
    history.purge(version);
    this.#count(version, -1);
    if (!history.isEmpty) return;
    this.#tree.delete(history.key);
    this.#deleted.delete(history.key);
    this.#heapBytes -= keyHeapBytes + history.key.length;
  }

  #count(version: Version, sign: 1 | -1): void {
    this.#heapBytes += sign * versionHeapBytes;
    this.#recordBytes += sign * version.bytes;
    this.#versions += sign;
    if (sign > 0) this.#addedBytes += version.bytes;
  }

  /** Keys of the range that are there now, without looking at each. */
  countLive({ end, start }: TextRange): number {
    if (end === undefined) return this.#tree.get(start)?.live === undefined ? 0 : 1;
    if (end <= start) return 0;
    const countIn = (tree: KeyTree): number => rankOf(tree, end) - rankOf(tree, start);
    return countIn(this.#tree) - countIn(this.#deleted);
  }

  /** Calls `visit` for each key of the range, in order, until it returns false. The index may change between two steps, but not within one. */
  *walk({ start, end }: TextRange, visit: (history: KeyHistory) => boolean | undefined): Steps<void> {
    if (end === undefined) {
      const found = this.#tree.get(start);
      if (found !== undefined) visit(found);
    } else if (start < end) {
      for (let next = this.#step(start, end, visit); next !== undefined; next = this.#step(next, end, visit)) yield;
    }
  }

  /** Returns the key to go on with, unless the range or `visit` has ended the walk. */
  #step(start: KeyText, end: KeyText, visit: (history: KeyHistory) => boolean | undefined): KeyText | undefined {
    let visited = 0;
    let next: KeyText | undefined;
    this.#tree.forRange(start, end, false, (key, history) => {
      visited += 1;
      if (visited > stepKeys) next = key;
      return next !== undefined || visit(history) === false ? { break: true } : undefined;
    });
    return next;
  }
}
