import { readdir } from 'node:fs/promises';

/** Files of the directory that are no user's. */
const others: readonly string[] = ['ca', 'node'];

/** The users whose certificates a directory holds. */
export async function usersIn(directory: string): Promise<readonly string[]> {
  const files = await readdir(directory).catch(() => []);
  // An archive made on macOS has a file `._NAME` beside each file.
  const names = files.filter((file) => file.endsWith('.crt') && !file.startsWith('.')).map((file) => file.slice(0, -4));
  return names.filter((name) => !others.includes(name));
}

/** The default user of a certificate directory: root, unless the directory has exactly one user and that user is not root. */
export async function findUser(directory: string): Promise<string> {
  const [first = 'root', ...more] = await usersIn(directory);
  return more.length === 0 ? first : 'root';
}
