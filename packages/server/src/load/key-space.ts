// To which collection, index or other space of keys a call's key belongs.
import type { flotillapb } from '@flotilla/protocol';
import { collectionNameIn, indexOfRow, ownerPrefixLength, snapshotHoldPrefix } from '@flotilla/region';
import { Tally } from './tally.ts';

/** What the kind of a call tells of its keys. Transactional keys are told apart further, by collection and index. */
export type Area = 'raw' | 'transactional' | 'coordination' | 'etcd' | 'upkeep';

/** The calls of one second in one space. */
export class SpaceAccount {
  readonly space: flotillapb.LoadSpace;
  /** Equal for the accounts of the same space. */
  readonly id: string;
  /** What all keys of a collection or an index begin with. */
  readonly prefix: Uint8Array;
  readonly tally = new Tally();
  /** The number of the call that was counted last, so that a call of many keys counts once. */
  latestCall = 0;

  constructor(space: flotillapb.LoadSpace, prefix: Uint8Array = new Uint8Array(0)) {
    this.space = space;
    this.id = `${space.kind} ${space.indexId} ${space.collection}`;
    this.prefix = prefix;
  }
}

/** The space that has no name but its kind. */
export function plainSpace(kind: Area | 'other'): flotillapb.LoadSpace {
  return { kind, collection: '', indexId: '' };
}

/** The most collections and indexes of one second. A busy one is among the first that are met, and the rest count as `other`. */
export const mostSpaces = 1_024;

const holdPrefix = Buffer.from(snapshotHoldPrefix);

/** Clients keep old versions for their snapshots by raw keys that no user has chosen. */
export function isSnapshotHold(rawKey: Uint8Array): boolean {
  return beginsWith(rawKey, holdPrefix);
}

/** The accounts of one second. Finding one makes no object. */
export class SpaceAccounts {
  readonly all: SpaceAccount[] = [];
  readonly #plain = new Map<Area | 'other', SpaceAccount>();
  readonly #byHash = new Map<number, SpaceAccount>();
  #latest: SpaceAccount | undefined;

  of(area: Area, key: Uint8Array): SpaceAccount {
    if (area !== 'transactional') return this.#plainOf(area === 'raw' && isSnapshotHold(key) ? 'upkeep' : area);
    if (this.#latest !== undefined && beginsWith(key, this.#latest.prefix)) return this.#latest;
    const length = ownerPrefixLength(key);
    if (length === 0) return this.#plainOf(area);
    let hash = 0;
    for (let at = 0; at < length; at += 1) hash = Math.imul(hash ^ (key[at] as number), 0x01000193);
    // Small integers are the cheapest keys of a map. Prefixes with equal hashes take the following numbers.
    for (hash >>>= 3; ; hash += 1) {
      const account = this.#byHash.get(hash) ?? this.#open(hash, key, length);
      if (account === undefined) return this.#plainOf('other');
      if (account.prefix.length !== length || !beginsWith(key, account.prefix)) continue;
      this.#latest = account;
      return account;
    }
  }

  #open(hash: number, key: Uint8Array, length: number): SpaceAccount | undefined {
    if (this.#byHash.size >= mostSpaces) return undefined;
    const prefix = Uint8Array.prototype.slice.call(key, 0, length);
    const indexId = indexOfRow(prefix)?.id ?? '';
    const collection = Buffer.from(collectionNameIn(prefix)).toString();
    const account = new SpaceAccount({ kind: indexId === '' ? 'collection' : 'index', collection, indexId }, prefix);
    this.#byHash.set(hash, account);
    this.all.push(account);
    return account;
  }

  #plainOf(kind: Area | 'other'): SpaceAccount {
    let account = this.#plain.get(kind);
    if (account === undefined) {
      account = new SpaceAccount(plainSpace(kind));
      this.#plain.set(kind, account);
      this.all.push(account);
    }
    return account;
  }
}

/** From the end, where the prefixes of two collections differ. */
export function beginsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  for (let at = prefix.length - 1; at >= 0; at -= 1) if (key[at] !== prefix[at]) return false;
  return true;
}
