/** Something that a check found wrong. */
export class ViolationError extends Error {
  override readonly name = 'ViolationError';
}
