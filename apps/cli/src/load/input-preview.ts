import { untilAborted } from '@flotilla/runtime';
import type { InputRecord } from './input-record.ts';
import type { TextInput } from './text-input.ts';

/** How much of a stream is kept in memory to be read twice. */
const streamPreviewBytes = 16 * 1024 * 1024;

/** Reads an input once before its load: all of a file, or the beginning of a stream. */
export class InputPreview {
  /** The input for the load, which begins with what the preview has taken. */
  readonly input: TextInput;
  readonly #source: TextInput;
  readonly #interrupt: AbortSignal;
  /** Promises, because a parser that reads ahead may still wait for a chunk when the preview ends. */
  readonly #taken: Promise<IteratorResult<Uint8Array>>[] = [];
  #stream: AsyncIterator<Uint8Array> | undefined;
  #isOver = false;

  constructor(source: TextInput, interrupt: AbortSignal) {
    this.#source = source;
    this.#interrupt = interrupt;
    this.input = source.isResumable ? source : { ...source, read: () => this.#replay() };
  }

  /** Reads records until one is the wanted one, and returns it; once only. */
  async scan(
    read: (input: TextInput) => AsyncIterable<InputRecord>,
    isWanted?: (record: InputRecord) => boolean,
  ): Promise<InputRecord | undefined> {
    const source = this.#source;
    const search = async (): Promise<InputRecord | undefined> => {
      for await (const record of read(source.isResumable ? source : { ...source, read: () => this.#take() })) {
        if (isWanted?.(record) === true) return record;
        if (this.#isOver || (!source.isResumable && record.endOffset > streamPreviewBytes)) break;
      }
      return undefined;
    };
    try {
      return await untilAborted(search(), this.#interrupt);
    } finally {
      this.#isOver = true;
    }
  }

  async *#take(): AsyncGenerator<Uint8Array> {
    while (!this.#isOver) {
      const pending = this.#next();
      this.#taken.push(pending);
      const next = await pending;
      if (next.done === true) return;
      yield next.value;
    }
  }

  async *#replay(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const next = await (this.#taken.shift() ?? this.#next());
      if (next.done === true) return;
      yield next.value;
    }
  }

  #next(): Promise<IteratorResult<Uint8Array>> {
    this.#stream ??= this.#source.read(0)[Symbol.asyncIterator]();
    return this.#stream.next();
  }
}
