// How files tell when an entry expires: as an ISO time, in a field or column that is absent or empty for an entry that stays.

/** The name beside `key` and `value`. */
export const expiryField = 'expiresAt';

/** The name among the fields of a document, which may have an `expiresAt` of its own. */
export const documentExpiryField = '$expiresAt';

/** Adds an entry's expiry to its line of JSON. */
export function withExpiryField(line: string, expiresAt: Date | undefined): string {
  return expiresAt === undefined ? line : `${line.slice(0, -1)},"${expiryField}":"${expiresAt.toISOString()}"}`;
}

/** `undefined` unless the field is an ISO time with its zone. */
export function expiryOf(field: unknown): Date | undefined {
  try {
    return typeof field === 'string' ? new Date(Temporal.Instant.from(field).epochMilliseconds) : undefined;
  } catch {
    return undefined;
  }
}
