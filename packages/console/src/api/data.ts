// What the page "Data" shows and sends, as JSON. Keys and values are base64, so that any bytes can be.

/** A key with the beginning of its value. */
export interface PairView {
  readonly key: string;
  readonly value: string;
  /** The size of the whole value. */
  readonly valueBytes: number;
}

/** The answer of `/api/data?prefix=…&after=…`: keys in order, at most a hundred. */
export interface DataPage {
  readonly pairs: readonly PairView[];
  /** Whether more keys follow. */
  readonly hasMore: boolean;
  /** Whether this console may change keys. */
  readonly isEditable: boolean;
}

/** The answer of `/api/data/value?key=…`; `null` when there is no such key. */
export interface DataValue {
  readonly value: string | null;
}

/**
 * The body of `POST /api/data/put`. `before` is the value that was shown, `null` for none: if the key has another value by now, nothing is
 * written.
 */
export interface DataPut {
  readonly key: string;
  readonly value: string;
  readonly before: string | null;
}

/** The body of `POST /api/data/delete`. */
export interface DataDelete {
  readonly key: string;
  readonly before: string | null;
}

/** The answer of `/api/data/region?key=…`; `null` while the scheduler knows no region for the key. */
export interface DataRegion {
  readonly regionId: number | null;
}
