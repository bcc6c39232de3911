import { ClosableIterator } from '../closable-iterator.ts';
import { ValidationError } from '../coordination-error.ts';
import type { ConfigValue } from './config-value.ts';

/** A watch of one key's values as they are stored. */
export type StoredValues = ClosableIterator<ConfigValue | undefined>;

type Parse<Value> = (stored: ConfigValue) => Value;
type OnInvalid = ((error: ValidationError) => void) | undefined;

/** Parses each value when the reader asks for it, so that a bad value does not hide the good ones before it. */
export class ParsingWatch<Value> extends ClosableIterator<Value | undefined> {
  readonly #stored: StoredValues;
  readonly #values: AsyncGenerator<Value | undefined, void>;

  constructor(stored: StoredValues, parse: Parse<Value>, onInvalid: OnInvalid) {
    super();
    this.#stored = stored;
    this.#values = parsed(stored, parse, onInvalid);
  }

  next(): Promise<IteratorResult<Value | undefined, void>> {
    return this.#values.next();
  }

  close(): Promise<void> {
    return this.#stored.close();
  }
}

async function* parsed<Value>(
  stored: StoredValues,
  parse: Parse<Value>,
  onInvalid: OnInvalid,
): AsyncGenerator<Value | undefined, void> {
  for await (const found of stored) {
    try {
      yield found && parse(found);
    } catch (error) {
      if (onInvalid === undefined || !(error instanceof ValidationError)) throw error;
      onInvalid(error);
    }
  }
}
