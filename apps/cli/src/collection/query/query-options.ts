/** The options that limit the field of an index which follows those of `--equals`. */
export const queryLimits = ['gt', 'gte', 'lt', 'lte'] as const;

/** The options that choose entries of a collection by their values. */
export interface QueryOptions extends Readonly<Partial<Record<(typeof queryLimits)[number], string | undefined>>> {
  readonly where?: readonly string[] | undefined;
  /** The name of an index. */
  readonly by?: string | undefined;
  readonly equals?: readonly string[] | undefined;
}

/** The options of a sorted or numbered list. */
export interface ListingOptions {
  readonly orderBy?: readonly string[] | undefined;
  readonly offset?: number | undefined;
  readonly total?: boolean | undefined;
}
