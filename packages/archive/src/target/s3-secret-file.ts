import { readFile, stat } from 'node:fs/promises';
import { decodeSavedText } from '../saved-text.ts';

/** The text of a file, or why there is none. */
export type SecretText =
  { readonly text: string } | { readonly text?: undefined; readonly problem: string; readonly isAbsent: boolean };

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
    return { text: decodeSavedText(await readFile(path)) };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return { problem: `${subject}: ${code}`, isAbsent: code === 'ENOENT' || code === 'ENOTDIR' };
  }
}
