import type { kvrpcpb } from '@flotilla/protocol';
import { isIndexKey, keyText } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/txn-format';
import { batchLimitOf } from '../client/batching.ts';
import type { CommitBasis } from '../client/client-dependencies.ts';
import type { Routable } from '../client/region-requests.ts';
import { liesIn } from '../commit/checked-reads.ts';
import { KeyLocker, type LockingTransaction, type TakeValue } from '../commit/key-locker.ts';
import { ReadSet } from '../commit/read-set.ts';
import { lostTo } from '../contention/contention-errors.ts';
import { TransactionError } from '../input/transaction-error.ts';
import { SnapshotReader } from '../read/snapshot-reader.ts';
import type { BytePair } from '../table/byte-pair.ts';
import type { BufferedWrite } from '../table/key-table.ts';
import type { PatchBuffer } from '../table/patch-buffer.ts';
import { type PatchedKey, patchedValue } from '../table/patched-key.ts';
import { readInParts } from '../table/read-in-parts.ts';
import type { CallTime } from '../time/call-time.ts';
import type { TransactionReads } from './transaction-reads.ts';
import type { TransactionRun } from './transaction-run.ts';

/** A reservation that keeps a patched key for longer may be one whose transaction waits for a lock of this one. */
const reservationPatienceMs = 1_000;
/** Patches may make large values small. Further values of locked keys are not kept, but read again if they have rows. */
const maxKeptBytes = 16 * 1024 * 1024;

/**
 * Prepares the patches of a transaction for its commit. The first row that fits counts.
 *
 * | case                                                      | who applies the patches                                                  |
 * | --------------------------------------------------------- | ------------------------------------------------------------------------ |
 * | a leader has left them to the client, or may mean absence | the client, under locks                                                  |
 * | a schema or a codec has to run, or the patches are large  | the client, under locks                                                  |
 * | the commit needs several requests, with its checked reads | the client, under locks                                                  |
 * | the rows of a patched entry may lie in another region     | the client, under locks                                                  |
 * | otherwise                                                 | the leader, in a round that it shares with others who patch the same keys|
 *
 * The client locks the keys in their order and takes their newest values. So transactions that only patch a key wait for each other, and
 * never in a circle.
 */
export class PatchCommit {
  readonly buffer: PatchBuffer;
  /** Set once a leader has refused to apply the patches. */
  needsLocks = false;
  /** For the leader: the schema version of each patched key whose collection has indexes. */
  readonly schemaVersions = new Map<string, bigint>();
  readonly #run: TransactionRun;
  readonly #reads: TransactionReads<unknown>;
  /** The values that the locked keys had, up to `maxKeptBytes`. */
  readonly #locked = new Map<string, BytePair | undefined>();
  /** The places in indexes that were read after the locks, and so later than the transaction's snapshot. */
  readonly #places: Uint8Array[] = [];
  /** Once the keys are locked: a timestamp after their newest commits, and the keys that the caller has written. */
  #applied: { readonly at: bigint; readonly written: ReadonlySet<string> } | undefined;

  constructor(run: TransactionRun, reads: TransactionReads<unknown>) {
    this.#run = run;
    this.#reads = reads;
    this.buffer = run.patches;
  }

  /** Leaves the patches to the leader, or turns them into puts. After `lockTimeout` it may be called again. */
  async prepare(time: CallTime): Promise<void> {
    const { buffer } = this;
    if (buffer.overwritten.length > 0) await this.#checkOverwritten(time);
    if (buffer.size === 0 || (await this.#fitsLeader(time))) return;
    this.schemaVersions.clear();
    await this.#applyUnderLocks(time);
  }

  /** Whether the leader is to apply patches. */
  get areSent(): boolean {
    return this.buffer.size > 0;
  }

  /** The error for a leader's refusal of a patch. */
  errorOf(refusal: kvrpcpb.PatchRefusal): TransactionError | undefined {
    return this.buffer.of(keyText(refusal.key))?.patches[0]?.errorOf(refusal);
  }

  /** Whether the transaction waits for whoever has this key, in the place of giving way. */
  waitsAt(key: Uint8Array): boolean {
    const name = keyText(key);
    return this.buffer.of(name) !== undefined || this.seenAt(name) !== undefined;
  }

  /** For a row that was worked out under the locks: the timestamp at which it was read. Earlier patches may have written it since the start. */
  seenAt(name: string): bigint | undefined {
    return this.#applied?.written.has(name) === false ? this.#applied.at : undefined;
  }

  /** What the rows of indexes are worked out from. A locked key is as it was found, and all else as it was after the locks. */
  basis(): CommitBasis {
    if (this.#applied === undefined) return this.#reads.basis();
    const now = new SnapshotReader(this.#applied.at, this.#run.deps).passing(this.#run.locks);
    const getPairs = async (keys: readonly Uint8Array[], timeOfPart: () => CallTime) => {
      const others = keys.filter((key) => !this.#locked.has(keyText(key)));
      for (const key of others) if (isIndexKey(key)) this.#places.push(key);
      const found = others.length === 0 ? [] : await now.getPairs(others, timeOfPart);
      let next = 0;
      return keys.map(keyText).map((name) => (this.#locked.has(name) ? this.#locked.get(name) : found[next++]));
    };
    const getPair = async (key: Uint8Array, time: CallTime) => (await getPairs([key], () => time))[0];
    return { reader: { getPair, getPairs }, preconditions: undefined };
  }

  /**
   * An index may have refused the writes because of a commit that is later than the snapshot, in which the transaction has chosen them.
   *
   * @throws {TransactionError} with code `conflict` then, as the same writes would without a patch.
   */
  async throwIfLostBefore(refusal: unknown, time: CallTime): Promise<void> {
    const isRefusal = refusal instanceof TransactionError && !refusal.isRetryable;
    if (this.#applied !== undefined && isRefusal) await this.#throwIfLost(this.#applied.at, time);
  }

  /** The put that has followed such patches conflicts with any later commit, so the snapshot has the value that they would have found. */
  async #checkOverwritten(time: CallTime): Promise<void> {
    const { overwritten } = this.buffer;
    const reader = this.#reads.snapshotReader();
    for await (const [patched, pair] of readInParts(overwritten, (keys) => reader.getPairs(keys, () => time)))
      await patchedValue(pair?.value, patched, true);
    overwritten.length = 0;
  }

  async #fitsLeader(time: CallTime): Promise<boolean> {
    const { deps, table } = this.#run;
    const { config, indexes, requests } = deps;
    if (this.needsLocks || !config.onePhaseCommit || !this.buffer.areSendable) return false;
    const keys = table
      .listed((slot) => slot.write ?? slot.patches ?? slot.lockedKey)
      .map(({ key, write }) => ({ clusterKey: clusterKeyOf(key), bytes: key.length + (write?.value?.length ?? 0) }));
    const sizeOf = ({ bytes }: { readonly bytes: number }): number => bytes;
    if ((await requests.batchByRegion(keys, sizeOf, time, batchLimitOf(keys))).length > 1) return false;
    const { checked } = this.#reads;
    const region = checked && requests.knownRegionOf((keys[0] as Routable).clusterKey);
    if (checked !== undefined && (region === undefined || !liesIn(this.#reads.forLeader(checked), region)))
      return false;
    this.schemaVersions.clear();
    for (const { key, name } of this.buffer.keys()) {
      const schemaVersion = indexes.versionForPatch?.(key, table);
      if (schemaVersion === undefined) return false;
      if (schemaVersion > 0n) this.schemaVersions.set(name, schemaVersion);
    }
    return true;
  }

  async #applyUnderLocks(time: CallTime): Promise<void> {
    const { deps, locks, table } = this.#run;
    const patched = this.buffer.keys().sort((one, other) => (one.name < other.name ? -1 : 1));
    // The writes change only once all keys are locked, since the commit may be tried again.
    const made: Required<BufferedWrite>[] = [];
    let [madeBytes, foundBytes] = [0, 0];
    const apply: TakeValue = async (key, found) => {
      const name = keyText(key);
      const value = await this.#patched(found, name, time);
      madeBytes += key.length + (value?.length ?? 0);
      table.checkRoom(made.push({ key, name, value }), madeBytes);
      foundBytes += found?.length ?? 0;
      if (found === undefined || foundBytes <= maxKeptBytes) this.#locked.set(name, found && { key, value: found });
    };
    const newest = await this.#lock(patched, apply, time);
    // The commit's own timestamp has to lie after the newest commits, one of which may be a tick ahead of the scheduler.
    const at = await time.timestamp(deps.timestamps);
    if (at < newest) throw lostTo((patched[0] as PatchedKey).key, newest);
    for (const { key, name, value } of made) table.set(key, value, name);
    this.buffer.clear();
    locks.isSealed = true;
    this.#applied = { at, written: new Set(locks.keys().map(keyText)) };
  }

  async #patched(found: Uint8Array | undefined, name: string, time: CallTime): Promise<Uint8Array | undefined> {
    try {
      return await patchedValue(found, this.buffer.of(name) as PatchedKey, true);
    } catch (refusal) {
      await this.#throwIfLost(await time.timestamp(this.#run.deps.timestamps), time);
      throw refusal;
    }
  }

  /**
   * Locks keys, and resolves with their newest commit. The first key is waited for in line, which is fair. A line for all keys could close a
   * circle with those who have some of the locks.
   */
  async #lock(wanted: readonly { readonly key: Uint8Array }[], take: TakeValue, time: CallTime): Promise<bigint> {
    const run = this.#run;
    const { begin, deps, locks } = run;
    let newest = 0n;
    const tx: LockingTransaction = {
      locks,
      reservation: begin.reservation,
      takesNewest: true,
      // The other reservation's transaction may be waiting for this one's reservation.
      reservationPatienceMs: begin.reservation === undefined ? reservationPatienceMs : undefined,
      hasRead: () => true,
      mayRunAgain: () => begin.isRepeatable && run.hasTimeToGiveWay,
      checkOpen: () => {},
      catchUp: async (commit) => {
        if (commit > newest) newest = commit;
      },
    };
    const locker = new KeyLocker(tx, false, time, deps);
    const [first, ...others] = wanted.map(({ key }) => key);
    try {
      await locker.lockEach([first as Uint8Array], take);
      if (others.length > 0) await locker.lockEach(others, take);
      return newest;
    } catch (cause) {
      // A closure's transaction is rolled back after any failure, so no prewrite can follow a lock whose answer was lost.
      throw begin.call === undefined ? locker.explain(cause, first) : time.explain(cause);
    }
  }

  /** A transaction that has lost runs again, and may then not even try the patch that is refused. */
  async #throwIfLost(now: bigint, time: CallTime): Promise<void> {
    const { deps, table } = this.#run;
    const written = new ReadSet(table.listed(({ lockedKey, write }) => write && !lockedKey).map(({ key }) => key));
    const places = this.#reads.usedView === undefined ? undefined : new ReadSet(this.#places);
    try {
      for (const keys of [written, this.#reads.checked, places])
        await keys?.validateFor(this.#reads.validator(now), deps, time);
    } catch (error) {
      // Any other failure, such as a key that the user may write but not read, leaves the refusal standing.
      if (error instanceof TransactionError && error.isLostRace) throw error;
    }
  }
}
