const done: IteratorReturnResult<undefined> = Object.freeze({ done: true, value: undefined });

/**
 * Gives the items of pages one by one, as `for await (const page of pages) yield* page` would. An item of the page at hand costs one
 * settled promise, where a generator would take several turns, which counts when a thousand watchers read every change.
 */
export class FlattenedPages<Item> {
  readonly #pages: AsyncGenerator<Iterable<Item>>;
  #isEnded = false;
  #page: Iterator<Item> | undefined;
  /** The latest call that waits for a page. Later calls wait behind it. */
  #waiting: Promise<IteratorResult<Item>> | undefined;

  /** A page's failure is thrown into `pages`. */
  constructor(pages: AsyncGenerator<Iterable<Item>>) {
    this.#pages = pages;
  }

  /** Gives no more items. The caller sees to it that `pages` ends too, if a call waits for it. */
  end(): void {
    this.#isEnded = true;
    this.#page = undefined;
  }

  next(): Promise<IteratorResult<Item>> {
    if (this.#waiting === undefined) {
      const taken = this.#take();
      if (taken !== undefined) return Promise.resolve(taken);
    }
    const fetch = (): Promise<IteratorResult<Item>> => this.#fetch();
    const waiting = (this.#waiting?.then(fetch, fetch) ?? fetch()).finally(() => {
      if (this.#waiting === waiting) this.#waiting = undefined;
    });
    this.#waiting = waiting;
    return waiting;
  }

  async #fetch(): Promise<IteratorResult<Item>> {
    while (true) {
      const taken = this.#take();
      if (taken !== undefined) return taken;
      const page = await this.#pages.next();
      if (page.done === true || this.#isEnded) return done;
      this.#page = page.value[Symbol.iterator]();
    }
  }

  /** The next item of the page at hand, if there is one. */
  #take(): IteratorResult<Item> | Promise<IteratorResult<Item>> | undefined {
    if (this.#isEnded) return done;
    try {
      const item = this.#page?.next();
      if (item?.done !== true) return item;
      this.#page = undefined;
      return undefined;
    } catch (error) {
      this.#page = undefined;
      return this.#pages.throw(error).then(() => done);
    }
  }
}
