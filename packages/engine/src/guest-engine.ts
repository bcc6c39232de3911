import type { IterateOptions, KeyRange, WriteBatch, WriteOptions } from './engine.ts';
import { checkKey } from './engine-error.ts';
import type { GuestSource } from './guest-source.ts';
import type { HostLink } from './host-link.ts';
import { toEngineError } from './level-failure.ts';
import { type CurrentReader, LevelView, type Slice, type SliceLimit } from './level-view.ts';
import { type GuestSaying, type HostMessage, packOperations, unpackOperations } from './thread-message.ts';
import { ViewEngine } from './view-engine.ts';
import { OperationBatch } from './write-batch.ts';

/**
 * Reads LevelDB for one view. After each read it fetches the values that writes have replaced, if there are any. Fetching them before the read would be
 * too early, because the host may write between its answer to `beginRead` and the read.
 */
class GuestReader implements CurrentReader {
  readonly #link: HostLink;
  readonly #reader: CurrentReader;
  readonly #view: number;
  /** The link's `keptCount` up to which the kept values are here; `undefined` before the first answer. */
  #takenUpTo: number | undefined;
  onKept: (key: Uint8Array, value: Uint8Array | undefined) => void = () => {};

  constructor(link: HostLink, reader: CurrentReader, view: number) {
    this.#link = link;
    this.#reader = reader;
    this.#view = view;
  }

  get path(): string | undefined {
    return this.#reader.path;
  }

  /** Holds no snapshot of LevelDB, and so needs no leave. But the host has to know of the view before its first read. */
  getSync(key: Uint8Array): Uint8Array | undefined {
    if (this.#takenUpTo === undefined) this.#takeKeptSync();
    const value = this.#reader.getSync(key);
    if (this.#link.keptCount !== this.#takenUpTo) this.#takeKeptSync();
    return value;
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#during(() => this.#reader.get(key));
  }

  readSlice(options: IterateOptions, limit: SliceLimit): Promise<Slice> {
    return this.#during(() => this.#reader.readSlice(options, limit));
  }

  async #during<Value>(read: () => Promise<Value>): Promise<Value> {
    const link = this.#link;
    const leave = await link.ask((id) => ({ type: 'beginRead', id }));
    const value = await read().finally(() => link.say({ type: 'endRead', read: leave.id }));
    const count = link.keptCount;
    if (count !== this.#takenUpTo) await link.ask(this.#question, (answer) => this.#take(answer, count));
    return value;
  }

  readonly #question = (id: number): GuestSaying => ({ type: 'takeKept', id, view: this.#view });

  #takeKeptSync(): void {
    const count = this.#link.keptCount;
    this.#take(this.#link.askSync(this.#question), count);
  }

  /** `count` was read before the question, so the answers up to this one have all that it counts. */
  #take({ kept }: HostMessage, count: number): void {
    if (kept !== undefined) for (const { key, value } of unpackOperations(kept)) this.onKept(key, value);
    this.#takenUpTo = count;
  }
}

/**
 * An engine over a database of which another thread is the host. The engine reads from its source, when the host permits it, and has the
 * host write. `getSync` and `get` see what was written as soon as the promise of the write is resolved, in whichever thread.
 */
export class GuestEngine extends ViewEngine<GuestSource['level']> {
  readonly #link: HostLink;
  readonly #reader: CurrentReader;
  readonly #views = new Map<LevelView, number>();
  #lastView = 0;

  constructor({ level, reader }: GuestSource, link: HostLink) {
    super(level);
    this.#link = link;
    this.#reader = reader;
  }

  override getSync(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    return this.#reader.getSync(key);
  }

  override async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    checkKey(key);
    return this.#reader.get(key);
  }

  override async write(batch: WriteBatch, { sync }: WriteOptions): Promise<void> {
    const operations = packOperations(OperationBatch.consume(batch));
    await this.#link.ask((id) => ({ type: 'write', id, operations, sync }));
  }

  override async close(): Promise<void> {
    try {
      await this.level.close();
    } catch (error) {
      throw toEngineError(error, 'closing the database', this.path);
    } finally {
      await this.#link.leave();
    }
  }

  protected override openView(ranges: readonly KeyRange[]): LevelView {
    this.#lastView += 1;
    const number = this.#lastView;
    this.#link.say({ type: 'openView', view: number, ranges });
    const reader = new GuestReader(this.#link, this.#reader, number);
    const view = new LevelView(reader, ranges, []);
    reader.onKept = (key, value) => view.keep(key, value);
    this.#views.set(view, number);
    return view;
  }

  protected override closeView(view: LevelView): void {
    const number = this.#views.get(view);
    if (number !== undefined) this.#link.say({ type: 'closeView', view: number });
    this.#views.delete(view);
  }
}
