import { ByteRing, type Clock, TransientMap, unpooled } from '@flotilla/runtime';
import type { TransactionLimits } from '../limits.ts';
import type { KeyState, KnownKey } from '../records/key-state.ts';
import type { RegionView } from '../region-storage.ts';

/** A region in one raft term and one version of its range. Meanwhile only that term's leader writes to the range. */
type RegionTerm = Pick<RegionView, 'regionId' | 'term' | 'version'>;

/** Changed in place, so that a commit leaves no object behind for the old generation. A term of -1 marks an entry that is forgotten. */
type Entry = { -readonly [Field in keyof (RegionTerm & KnownKey)]: (RegionTerm & KnownKey)[Field] };

const maxNameLength = 128;
const maxLockBytes = 2_048;
/** A generation ends after this time even if it is not full, so that a light load does not fill the cache with keys that are long unused. */
const generationMs = 60_000;
const notesPerLook = 1_024;

/**
 * The state of the keys that this store has locked, committed or read lately, by their `keyText`. Reading that state
 * from the database is a quarter of a leader's work for a transaction.
 *
 * Invariant: an entry equals the key's applied records. It counts only for the region, term and version in which it was made. The holder of a key's latch forgets the key before it writes to it.
 * Only a restore writes these records without latches, and all keys are forgotten then.
 */
export class KnownKeys {
  readonly #limits: TransactionLimits;
  #recent = new Map<string, Entry>();
  #older = new Map<string, Entry>();
  /** Locked keys are kept apart: they are larger, and stay only until their commit. */
  readonly #locked = new TransientMap<string, Entry>();
  /** Made on first use. A cache that kept the records' own buffers would keep the 8 KiB of Node's pool behind each of them alive. */
  #writes: ByteRing | undefined;
  readonly #clock: Pick<Clock, 'monotonicMs'> | undefined;
  #generationBeganMs: number;
  #notes = 0;

  /** Without a clock, only its size ends a generation. */
  constructor(limits: TransactionLimits, clock?: Pick<Clock, 'monotonicMs'>) {
    this.#limits = limits;
    this.#clock = clock;
    this.#generationBeganMs = clock?.monotonicMs() ?? 0;
  }

  get(name: string, { regionId, term, version }: RegionTerm): KnownKey | undefined {
    const entry = this.#locked.get(name) ?? this.#find(name);
    if (entry?.term !== term || entry.regionId !== regionId || entry.version !== version) return undefined;
    return entry;
  }

  /** The write record of a key's newest commit, if that is still kept. */
  writeOf({ writeBytes, writePosition }: KnownKey): Uint8Array | undefined {
    return writeBytes > 0 && this.#writes?.has(writePosition)
      ? this.#writes.copy(writePosition, writeBytes)
      : undefined;
  }

  forgetAll(): void {
    for (const entries of [this.#recent, this.#older, this.#locked]) entries.clear();
  }

  forget(name: string): void {
    if (this.#locked.size > 0) this.#locked.delete(name);
    const entry = this.#find(name);
    if (entry !== undefined) entry.term = -1;
  }

  /** Notes the states in which an applied write has left keys that were forgotten before the write. */
  noteWritten(region: RegionTerm, states: readonly (KeyState & { readonly name: string })[]): void {
    const isLoad = states.length > this.#limits.knownKeysPerCommit;
    for (const state of states) if (!isLoad || state.lock !== undefined) this.note(state.name, region, state);
  }

  /** Notes the state in which a write has left a key, or in which a read has found an unlatched key. */
  note(name: string, { regionId, term, version }: RegionTerm, state: KeyState): void {
    const { before, commit, form, lock, rollback, write } = state;
    const { knownKeys, knownLocks, knownWriteBytes } = this.#limits;
    if (name.length > maxNameLength || knownKeys === 0) return;
    this.#notes = (this.#notes + 1) % notesPerLook;
    if (this.#notes === 0) this.#endOldGeneration();
    let writePosition = before?.writePosition ?? 0;
    let writeBytes = before?.writeBytes ?? 0;
    if (write !== undefined && write.length <= knownWriteBytes) {
      this.#writes ??= new ByteRing(knownWriteBytes);
      writeBytes = write.length;
      writePosition = this.#writes.reserve(writeBytes);
      this.#writes.bytes.set(write, this.#writes.offsetOf(writePosition));
    }
    if (lock !== undefined) {
      if (this.#locked.size >= knownLocks) this.#locked.clear();
      if (lock.length > maxLockBytes) return;
      this.#locked.set(name, {
        regionId,
        term,
        version,
        commit,
        rollback,
        form,
        lock: unpooled(lock),
        writePosition,
        writeBytes,
      });
      return;
    }
    const entry = this.#recent.get(name);
    if (entry !== undefined) {
      entry.regionId = regionId;
      entry.term = term;
      entry.version = version;
      entry.commit = commit;
      entry.rollback = rollback;
      entry.form = form;
      entry.writePosition = writePosition;
      entry.writeBytes = writeBytes;
    } else {
      if (this.#recent.size >= knownKeys) this.#beginGeneration();
      this.#recent.set(name, { regionId, term, version, commit, rollback, form, lock, writePosition, writeBytes });
    }
  }

  #endOldGeneration(): void {
    if (this.#clock === undefined || this.#clock.monotonicMs() - this.#generationBeganMs < generationMs) return;
    this.#beginGeneration();
    this.#writes?.rewind();
  }

  #beginGeneration(): void {
    this.#older = this.#recent;
    this.#recent = new Map();
    this.#generationBeganMs = this.#clock?.monotonicMs() ?? 0;
  }

  #find(name: string): Entry | undefined {
    return this.#recent.get(name) ?? this.#older.get(name);
  }
}
