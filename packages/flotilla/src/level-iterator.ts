import type { CollectionView } from '@flotilla/transaction';
import { AbstractIterator } from 'abstract-level';
import { type Bounds, boundsFrom, boundsOf, type LevelRange, limitOf } from './level-range.ts';

/** A collection of bytes in one snapshot. */
export type LevelView = CollectionView<Uint8Array, Uint8Array>;

/** What abstract-level says about a new iterator. */
export interface LevelIteratorOptions extends LevelRange {
  readonly keys: boolean;
  readonly values: boolean;
}

type LevelEntry = [key: Uint8Array | undefined, value: Uint8Array | undefined];

/** An iterator of `FlotillaLevel`. It reads one snapshot, also after a seek. */
export class LevelIterator<Owner> extends AbstractIterator<Owner, Uint8Array, Uint8Array> {
  readonly #view: Promise<LevelView>;
  readonly #options: LevelIteratorOptions;
  readonly #bounds: Bounds;
  readonly #onClose: () => void;
  #entries: AsyncGenerator<LevelEntry>;
  /** The step that failed. A generator ends after an error, which would look like the end of the range. */
  #failure: { readonly error: unknown } | undefined;

  constructor(owner: Owner, options: LevelIteratorOptions, view: Promise<LevelView>, onClose: () => void) {
    super(owner, options);
    this.#view = view;
    this.#onClose = onClose;
    this.#options = options;
    this.#bounds = boundsOf(options);
    this.#entries = this.#read(this.#bounds);
  }

  protected async _next(): Promise<LevelEntry | undefined> {
    if (this.#failure !== undefined) throw this.#failure.error;
    try {
      return (await this.#entries.next()).value;
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
  }

  protected _seek(target: Uint8Array): void {
    // A scan holds nothing between its pages, so the old one is simply dropped.
    this.#entries = this.#read(boundsFrom(target, this.#bounds, this.#options.reverse));
    this.#failure = undefined;
  }

  protected async _close(): Promise<void> {
    this.#onClose();
    await this.#entries.return(undefined);
  }

  async *#read(bounds: Bounds): AsyncGenerator<LevelEntry> {
    const { keys, values, reverse } = this.#options;
    const range = { ...bounds, reverse, limit: limitOf(this.limit - this.count) };
    const view = await this.#view;
    if (values) for await (const { key, value } of view.scan(range)) yield [keys ? key : undefined, value];
    else for await (const key of view.keys(range)) yield [keys ? key : undefined, undefined];
  }
}
