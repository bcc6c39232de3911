import { readdir } from 'node:fs/promises';

/** Files of the directory that are no user's. */
const others: readonly string[] = ['ca', 'node'];

/** The name of a member's certificate in kubeadm's directory of etcd's certificates. Its holder acts as a node. */
export const peerName = 'peer';

/** The users whose certificates a directory holds. */
export async function usersIn(directory: string): Promise<readonly string[]> {
  const files = await readdir(directory).catch(() => []);
  // An archive made on macOS has a file `._NAME` beside each file.
  const names = files.filter((file) => file.endsWith('.crt') && !file.startsWith('.')).map((file) => file.slice(0, -4));
  return names.filter((name) => !others.includes(name));
}

/** The default user of a certificate directory: root if that is there, or else the only user, or an etcd member's certificate. */
export async function findUser(directory: string): Promise<string> {
  const users = await usersIn(directory);
  const [first = 'root', ...more] = users;
  if (more.length === 0) return first;
  return users.includes(peerName) && !users.includes('root') ? peerName : 'root';
}
