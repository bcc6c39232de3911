/** The base of watches: leaving a `for await` loop, and the end of an `await using` block, both close the iterator. */
export abstract class ClosableIterator<Item> implements AsyncIterableIterator<Item>, AsyncDisposable {
  abstract next(): Promise<IteratorResult<Item>>;

  abstract close(): Promise<void>;

  async return(): Promise<IteratorResult<Item>> {
    await this.close();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
