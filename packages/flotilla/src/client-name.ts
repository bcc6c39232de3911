/** How a program is known to operators. */
export interface NameOption {
  /**
   * The program's name, such as `'billing'`. Operators see it beside the host, the process id and the user, and so does a writer that has
   * waited for one of the program's locks. It is cut to 64 characters, and characters that are not printable are replaced.
   */
  readonly name?: string | undefined;
}

/** @throws {TypeError} for a name that is no text. */
export function checkName({ name = '' }: NameOption): void {
  if (typeof name !== 'string') throw new TypeError(`name must be a text, such as 'billing'; got ${typeof name}`);
}
