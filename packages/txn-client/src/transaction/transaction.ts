import { types } from 'node:util';
import { during } from '@flotilla/client';
import { keyText } from '@flotilla/region';
import { type CloseOptions, closeOptionCheck, rejecting } from '@flotilla/runtime';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { type Fence, type FenceHolder, fenceOf } from '../commit/fences.ts';
import type { BeginOptions, LockOptions } from '../input/begin-options.ts';
import { checkedIterable, type Many } from '../input/checked-iterable.ts';
import { type DataCodec, type DataInput, toBytes, toKey } from '../input/data-codec.ts';
import { optionCheck } from '../input/option-check.ts';
import type { TransactionError } from '../input/transaction-error.ts';
import type { OuterRead } from '../read/outer-reads.ts';
import { ownScanOptions, type Pair, type ScanOptions } from '../read/read-view.ts';
import type { BytePair } from '../table/byte-pair.ts';
import { type DependentValue, ReplacedValues } from '../table/dependent-values.ts';
import { checkKeySize, KeyTable } from '../table/key-table.ts';
import type { KeysOrRange } from '../table/patch-buffer.ts';
import type { KeyPatch } from '../table/patched-key.ts';
import type { ReadRange, UsedKeys } from '../table/reserved-keys.ts';
import { checkLockCount, LockingReads } from './locking-reads.ts';
import type { EntryAccess, ProgramReader, Transaction, WrittenValue } from './transaction-calls.ts';
import { TransactionEnd } from './transaction-end.ts';
import { TransactionReads } from './transaction-reads.ts';
import { type Beginning, TransactionRun } from './transaction-run.ts';
import { hasEnded } from './transaction-state.ts';

const expiryAdvice = 'Only the keys of a collection expire; write tx.in(collection).put.';
const checkOptionsOf = {
  rollback: closeOptionCheck('rollback'),
  put: optionCheck<object>('tx.put', {}, { forNames: { ttlMs: expiryAdvice, expiresAt: expiryAdvice } }),
  delete: optionCheck<object>('tx.delete', {}),
  getForUpdate: optionCheck<LockOptions>('tx.getForUpdate', { waitMs: true }),
  getManyForUpdate: optionCheck<LockOptions>('tx.getManyForUpdate', { waitMs: true }),
};

/**
 * A transaction of one client: reads one snapshot, keeps its writes to itself, and commits them at once. This class checks the arguments of
 * the calls, and passes each call to the part that does its work.
 *
 * Invariant: the caller's writes and preconditions change only while the transaction is active and nothing is prewritten.
 */
export class ClientTransaction<Data> implements Transaction<Data> {
  readonly attempt: number;
  readonly #codec: DataCodec<Data>;
  readonly #run: TransactionRun;
  readonly #reads: TransactionReads<Data>;
  readonly #end: TransactionEnd;
  #locking: LockingReads | undefined;
  #entries: EntryAccess | undefined;
  #choice: ReadRange | undefined;
  /** Counts the writes that wait for their turn, so that those cannot pile up beyond the limits. */
  #waiting: KeyTable | undefined;
  #replaced: ReplacedValues | undefined;
  #hasPatches = false;

  constructor(begin: Beginning, options: BeginOptions, codec: DataCodec<Data>, deps: ClientDependencies) {
    this.attempt = begin.attempt;
    this.#codec = codec;
    this.#run = new TransactionRun(this, begin, options, deps);
    this.#reads = new TransactionReads(this.#run, codec);
    this.#end = new TransactionEnd(this.#run, this.#reads);
  }

  /** The start timestamp, while the transaction goes on. */
  get snapshotVersion(): bigint | undefined {
    return hasEnded(this.#run.state) ? undefined : this.#run.locks.start;
  }

  /** The transaction's timestamps, once it is committed. */
  get committed(): { readonly commit: bigint; readonly start: bigint } | undefined {
    return this.#run.state.type === 'committed' ? this.#run.state : undefined;
  }

  get(key: DataInput, options?: unknown): Promise<Data | undefined> {
    return rejecting(() => this.#reads.view().get(key, options));
  }

  getMany(keys: Many<DataInput>, options?: unknown): Promise<(Data | undefined)[]> {
    return rejecting(() => this.#reads.view().getMany(keys, options));
  }

  scan(options?: ScanOptions): AsyncGenerator<Pair<Data>>;
  scan(options?: ScanOptions, further?: unknown): AsyncGenerator<Pair<Data>> {
    return this.#scan(ownScanOptions(options, further));
  }

  async *#scan(options: ScanOptions): AsyncGenerator<Pair<Data>> {
    for await (const pair of this.#reads.view().scanOwn(options)) {
      yield pair;
      this.#run.use();
    }
  }

  put(key: DataInput, value: DataInput, options?: unknown): void {
    checkOptionsOf.put(options);
    const bytes = toBytes('value', value);
    this.#writeStored(toKey('key', key), bytes);
  }

  delete(key: DataInput, options?: unknown): void {
    checkOptionsOf.delete(options);
    this.#writeStored(toKey('key', key), undefined);
  }

  entries(): EntryAccess {
    this.#end.usesCollections = true;
    this.#entries ??= {
      reader: (of) => this.#readerOf(of),
      patch: (key, patch) => this.#patch(key, patch),
      write: (key, value, name) => this.#writeInTurn(key, value, name),
      lock: (key, options) => this.#lockEntries([key], options).then(([value]) => value),
      checkLockCount: (count) => checkLockCount(count, this.#run.deps.config),
      lockMany: (keys, options) => this.#lockEntries(keys, options),
    };
    return this.#entries;
  }

  /** Runs work of a collection's layer before the commit, once however often it is given. Its failure is that of the commit. */
  beforeCommit(step: () => Promise<void>): void {
    this.#run.checkOpen();
    this.#run.open.noteWrite();
    this.#end.addLastStep(step);
  }

  /**
   * Assumes the state of a key that the transaction will write, in the place of a read. If the key is in another state, the commit has a
   * conflict. This is for the client's own layers, and needs `leaderTimestamps` to be offered.
   */
  addPrecondition(key: Uint8Array, pair: BytePair | undefined, name?: string): void {
    this.#run.useToWrite();
    this.#reads.ensurePreconditions().add(key, pair, name);
  }

  /**
   * Names the range from which the transaction has chosen the keys that it writes. Its next run may choose others, and so reserves the whole
   * range. The commit does not check the range. This is for the client's own layers.
   */
  noteChoice(range: ReadRange): void {
    this.#choice = range;
  }

  /** Has the commit check a read that the transaction's callback makes through the outer handle. This never throws. */
  beginOuterRead(): OuterRead {
    return this.#reads.beginOuterRead();
  }

  /** Takes in that the callback has ended. Outer reads that go on are then noted no further. */
  endOuterReads(): void {
    this.#reads.endOuterReads();
  }

  /** Has the upkeep of indexes read everything, because preconditions have just failed. */
  forgoPreconditions(): void {
    this.#reads.mayAssume = false;
  }

  /** A fence is read only at the commit, so a lock that follows still counts as the first call. */
  fence(holder: FenceHolder): void {
    this.#run.checkOpen();
    this.addFence(fenceOf(holder));
  }

  /** As `fence`, for a layer above. */
  addFence(fence: Fence): void {
    this.#end.fences.push(fence);
  }

  async getForUpdate(data: DataInput, given: LockOptions = {}): Promise<Data | undefined> {
    const options = checkOptionsOf.getForUpdate(given);
    const [value] = await this.#readForUpdate([toKey('key', data)], options, false);
    return value === undefined ? undefined : this.#codec.decode(value);
  }

  async getManyForUpdate(keys: Many<DataInput>, given: LockOptions = {}): Promise<(Data | undefined)[]> {
    const options = checkOptionsOf.getManyForUpdate(given);
    const listed = [...checkedIterable('keys', keys)];
    checkLockCount(listed.length, this.#run.deps.config);
    const stored = listed.map((key) => toKey('key', key));
    return (await this.#readForUpdate(stored, options, false)).map((value) => value && this.#codec.decode(value));
  }

  #readForUpdate(keys: readonly Uint8Array[], options: LockOptions, areEntries: boolean) {
    this.#locking ??= new LockingReads(this.#run, this.#reads);
    return this.#locking.read(keys, options, areEntries);
  }

  #lockEntries(keys: readonly Uint8Array[], options: LockOptions): Promise<(Uint8Array | undefined)[]> {
    const locking = this.#readForUpdate(keys, options, true);
    if (!this.#hasPatches) return locking;
    return locking.then(async (values) => {
      await this.#readerOf(keys);
      return keys.map((key, at) => (this.#run.table.get(key) ?? { value: values[at] }).value);
    });
  }

  commit(): Promise<void> {
    const committing = this.#end.commit(() => this.isWriting);
    return during('commit', committing);
  }

  async rollback(given?: CloseOptions): Promise<void> {
    const options = checkOptionsOf.rollback(given);
    await this.#end.rollBack(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#run.state.type === 'active' || this.#run.state.type === 'failed') await this.rollback();
  }

  /** The keys that the transaction has written or locked, in ascending order. */
  get ownKeys(): readonly Uint8Array[] {
    return this.#run.locks.keys();
  }

  /** What the next run has to have to itself, after this one has lost. */
  get usedKeys(): UsedKeys {
    const { reserved, expiredKey: expired } = this.#reads;
    // A reservation on a key that is only patched would hold up all its patchers. But two runs that have reserved it as read would keep
    // each other out.
    const reservesPatches = reserved !== undefined || this.#run.begin.reservation !== undefined;
    const written = [
      ...this.ownKeys,
      ...(reservesPatches ? this.#run.patches.keys().map(({ key }) => key) : []),
      ...(this.#locking?.wantedKeys ?? []),
      ...(expired === undefined ? [] : [expired]),
    ];
    // A scan that stops early may stop elsewhere each time. If the part that was read did not suffice, the whole range is reserved.
    const ranges = this.#run.begin.reservation === undefined ? reserved?.ranges : reserved?.askedRanges;
    const read = reserved?.keys;
    return { written, read, ranges: this.#choice === undefined ? ranges : [...(ranges ?? []), this.#choice] };
  }

  get hasRead(): boolean {
    return this.#reads.hasRead;
  }

  /** The error with which the transaction has failed. */
  get error(): TransactionError | undefined {
    return this.#run.state.type === 'failed' ? this.#run.state.error : undefined;
  }

  /** Whether a layer above has work under way that will end with a write. */
  protected get isWriting(): boolean {
    return false;
  }

  /** Writes a key as it is stored. */
  #writeStored(key: Uint8Array, value: Uint8Array | undefined, name?: string): void {
    this.#run.useToWrite();
    this.#run.open.noteWrite();
    this.#set(key, value, name);
  }

  #set(key: Uint8Array, value: Uint8Array | undefined, name?: string): void {
    const slot = this.#run.table.set(key, value, name);
    if (slot.read === 'yes') slot.read = 'overwritten';
    this.#run.patches.noteWritten(slot);
  }

  #patch(key: Uint8Array, patch: KeyPatch): void {
    const { deps, open, patches } = this.#run;
    this.#run.useToWrite();
    checkKeySize(key, deps.config);
    open.noteWrite();
    this.#hasPatches = true;
    if (open.writing === undefined) patches.add(key, patch);
    else open.writeInTurn(async () => patches.add(key, patch));
  }

  /** The reader of entries, once the earlier writes are in place and the patched keys among `of` have their previews. */
  #readerOf(of: KeysOrRange | undefined): ProgramReader | Promise<ProgramReader> {
    const { open, patches } = this.#run;
    if (this.#hasPatches && of !== undefined) {
      if (open.writing !== undefined || patches.behind(of).length > 0) {
        this.#run.checkActive();
        open.writeInTurn(() => patches.catchUp(of, (keys) => this.#reads.view().readPairs(keys)));
      }
    }
    return open.writing?.then(() => this.#reads.view()) ?? this.#reads.view();
  }

  /**
   * Keeps the order of writes while a value is still being checked or waits for a read, or a key's earlier write is still to be patched. A
   * refusal reaches the next read, and the commit.
   */
  #writeInTurn(key: Uint8Array, value: WrittenValue | Promise<WrittenValue> | undefined, name?: string): void {
    const { deps, open, patches } = this.#run;
    const isReady = value === undefined || types.isUint8Array(value);
    if (open.writing === undefined && isReady && !patches.followWrite(key)) {
      this.#writeStored(key, value, name);
      return;
    }
    this.#run.useToWrite();
    open.noteWrite();
    this.#waiting ??= new KeyTable(deps.config);
    this.#replaced ??= new ReplacedValues((keys) => this.#reads.view().readPairs(keys));
    const [waiting, replaced] = [this.#waiting, this.#replaced];
    const count = (late: WrittenValue | undefined): WrittenValue | undefined => {
      waiting.set(key, isDependent(late) ? late.ifAbsent : late);
      if (isDependent(late)) replaced.want(key);
      return late;
    };
    const counted = types.isPromise(value) ? value.then(count) : count(value);
    open.writing = Promise.all([open.writing, counted]).then(async ([, late]) => {
      if (patches.followWrite(key)) await patches.applyToWrites(key);
      const bytes = isDependent(late) ? await this.#valueOver(key, late, replaced) : late;
      waiting.forget(keyText(key));
      this.#set(key, bytes);
    });
    open.writing.catch(() => {});
  }

  /** Runs in the write's turn, when all earlier writes are in place and no later one is. */
  async #valueOver(key: Uint8Array, value: DependentValue, replaced: ReplacedValues): Promise<Uint8Array> {
    const { patches, table } = this.#run;
    if (this.#hasPatches) await patches.catchUp([key], (keys) => this.#reads.view().readPairs(keys));
    const own = table.get(key);
    const present = own === undefined ? await replaced.take(key) : own.value;
    return present === undefined ? value.ifAbsent : value.over(present);
  }
}

function isDependent(value: WrittenValue | undefined): value is DependentValue {
  return value !== undefined && !types.isUint8Array(value);
}
