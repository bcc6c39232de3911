import type { RegionView } from './region-storage.ts';
import type { Newest } from './write-record.ts';

/** A region in one raft term and one version of its range. Meanwhile only that term's leader writes to the range. */
type RegionTerm = Pick<RegionView, 'regionId' | 'term' | 'version'>;

/** Changed in place, so that a commit leaves no object behind for the old generation. A term of -1 marks an entry that is forgotten. */
type Entry = { -readonly [Field in keyof (RegionTerm & Newest)]: (RegionTerm & Newest)[Field] };

const maxNameLength = 128;

/**
 * The keys that this store has committed lately, by their `keyText`: each has no lock, and its newest commit is known. Reading these two
 * records from the database is a quarter of a leader's work for a transaction.
 *
 * An entry counts only for the region, term and version in which it was made. The holder of a key's latch forgets the key before it writes to it.
 * Only a restore writes these records without latches, and it needs a cluster without any.
 */
export class CommittedKeys {
  readonly #keysPerGeneration: number;
  #recent = new Map<string, Entry>();
  #older = new Map<string, Entry>();

  /** Holds two generations, at about 200 bytes a key. */
  constructor(keysPerGeneration = 65_536) {
    this.#keysPerGeneration = keysPerGeneration;
  }

  /** The newest records of a key that is known to have no lock. */
  get(name: string, { regionId, term, version }: RegionTerm): Newest | undefined {
    const entry = this.#find(name);
    if (entry?.term !== term || entry.regionId !== regionId || entry.version !== version) return undefined;
    return entry;
  }

  forget(name: string): void {
    const entry = this.#find(name);
    if (entry !== undefined) entry.term = -1;
  }

  /** Notes a commit that has been applied. */
  note(name: string, { regionId, term, version }: RegionTerm, { commit, rollback }: Newest): void {
    const entry = this.#recent.get(name);
    if (entry !== undefined) {
      entry.regionId = regionId;
      entry.term = term;
      entry.version = version;
      entry.commit = commit;
      entry.rollback = rollback;
    } else if (name.length <= maxNameLength) {
      if (this.#recent.size >= this.#keysPerGeneration) [this.#older, this.#recent] = [this.#recent, new Map()];
      this.#recent.set(name, { regionId, term, version, commit, rollback });
    }
  }

  #find(name: string): Entry | undefined {
    return this.#recent.get(name) ?? this.#older.get(name);
  }
}
