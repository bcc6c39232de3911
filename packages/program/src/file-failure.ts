/** Remedies for file system errors, matched by the error code or by the message that a database passes on. */
const cures: readonly (readonly [RegExp, string])[] = [
  [
    /\b(ENOSPC|EDQUOT)\b|no space left|quota exceeded|not enough space/i,
    'make room on that disk and start again; nothing was lost',
  ],
  [
    /\b(EACCES|EPERM)\b|permission denied|not permitted/i,
    'start as the user who owns the files, or make this one their owner',
  ],
  [/\bEROFS\b|read-only file system/i, 'mount the disk for writing'],
  [/\b(EMFILE|ENFILE)\b|too many open files/i, 'allow the process more open files (ulimit -n)'],
  [/\bEIO\b|input\/output error/i, 'the disk fails: replace it'],
];

/** The remedy for a file system error, preceded by a semicolon. Empty if no remedy is known. */
export function cureOf(cause: unknown): string {
  const texts: string[] = [];
  for (let error = cause; Error.isError(error); error = error.cause) {
    texts.push(String((error as NodeJS.ErrnoException).code), error.message);
  }
  const cure = cures.find(([pattern]) => texts.some((text) => pattern.test(text)))?.[1];
  return cure === undefined ? '' : `; ${cure}`;
}

/** Whether the system refused something with a file; a failure with a socket names no path. */
export function isFileFailure(error: Error): boolean {
  const { code, path, syscall } = error as NodeJS.ErrnoException;
  return syscall !== undefined && path !== undefined && code !== undefined && code !== 'ENOENT';
}
