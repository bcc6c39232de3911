import { readFile, stat } from 'node:fs/promises';

/** The text of a file, or why there is none. */
export type SecretText =
  | { readonly text: string }
  | { readonly text?: undefined; readonly problem: string; readonly isAbsent: boolean };

const maxBytes = 1024 * 1024;

/** Reads a file with credentials or a token, as an editor or a shell of any platform has saved it. `kind` names the file in a problem. */
export async function readSecretFile(kind: string, path: string): Promise<SecretText> {
  // A variable that should name a file is easily given the file's content. A JSON web token begins with `eyJ`.
  const isContent = /^eyJ[\w-]+\.|\p{Cc}|aws_secret_access_key/u.test(path);
  const subject = `cannot read the ${kind} ${isContent ? '(its variable holds a content in the place of a path)' : path}`;
  try {
    // A device or a pipe might never end.
    const found = await stat(path);
    if (!found.isFile() || found.size > maxBytes) {
      return { problem: `${subject}: it is no file of at most 1 MiB`, isAbsent: false };
    }
    const bytes = await readFile(path);
    // Windows' tools save UTF-16. The decoder drops a byte order mark.
    const mark = bytes.toString('hex', 0, 2);
    if (mark === 'feff') bytes.subarray(0, bytes.length - (bytes.length % 2)).swap16();
    return { text: new TextDecoder(mark === 'fffe' || mark === 'feff' ? 'utf-16le' : 'utf-8').decode(bytes) };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return { problem: `${subject}: ${code}`, isAbsent: code === 'ENOENT' || code === 'ENOTDIR' };
  }
}
