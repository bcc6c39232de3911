/** Whose call it is. A call of transactions or raw keys has no collection. */
export interface CallPlace {
  readonly collection?: string | undefined;
  readonly index?: string | undefined;
  readonly queue?: string | undefined;
}

/** The collection in which a call works. */
export function collectionOf({ collection, queue }: CallPlace): string | undefined {
  return queue === undefined ? collection : `queue:${queue}`;
}

/** What an observer has to know of a method. */
export interface CallPlan {
  /**
   * How the method ends, if not with a promise. `buffered` returns at once, since its work waits for a commit. `items` returns an iterator,
   * and the call lasts to its end. `feed` returns an endless one, and the call lasts to the first item. `local` makes no request itself.
   */
  readonly kind?: 'buffered' | 'items' | 'feed' | 'local';
  /** The positions of the arguments that hold keys or ranges, and values. */
  readonly key?: number;
  readonly value?: number;
  /** Whether the first argument is a list of operations. */
  readonly isBatch?: true;
  /** Whether the call adds jobs to a queue. */
  readonly sends?: true;
  /** Whether waiting is what the call is for, so that it is never slow. */
  readonly waits?: true;
  /** The number of rows in a result. */
  readonly rows?: (result: never) => number;
}

/** Counts the calls of one operation. */
export interface CallMeter {
  /** `failure` holds what the call has thrown. */
  record(durationMs: number, failure?: { readonly error: unknown }): void;
}

/** One method of one collection, index, queue or database. */
export interface Operation {
  readonly name: string;
  readonly place: CallPlace;
  readonly meter: CallMeter;
}

/** The code of an error, or the name of one without. Messages may hold keys. */
export function errorTypeOf(error: unknown): string {
  const { code, name, stack } = Object(error) as NodeJS.ErrnoException;
  // Some libraries build their errors on `Error.prototype`, and those are no native errors.
  if (!Error.isError(error) && typeof stack !== 'string') return 'unknown';
  return typeof code === 'string' ? code : name;
}
