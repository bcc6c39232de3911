// The socket at which the holder of a shared directory serves the other processes. Only the process that has the directory's lock
// makes or removes it. On Windows it is a named pipe, to which only its owner and administrators may write.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, open, realpath, rm, symlink } from 'node:fs/promises';
import { connect, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HeldFile } from '@flotilla/engine';
import { hasCode, renameFile } from '@flotilla/runtime';

const socketName = 'shared2.sock';
const pipePrefix = 'flotilla2';
const draftFolder = 'shared.new';
/** A socket's path has at most 103 bytes on macOS and 107 on Linux. This leaves room for the names above. */
const maxFolderBytes = 88;
const isWindows = process.platform === 'win32';

/** Listens at the socket of a directory, in the place of one that a killed holder has left. Returns the function that removes it. */
export async function listenIn(directory: string, server: Server): Promise<() => Promise<void>> {
  // Without `exclusive`, the primary of node:cluster would listen for its worker.
  const listen = (path: string) => once(server.listen({ path, exclusive: true }), 'listening');
  if (isWindows) return listen(await pipeOf(directory)).then(() => async () => {});
  // The socket is made where nobody else can reach it, and gets its name once it is private.
  const folder = join(directory, draftFolder);
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { mode: 0o700 });
  await byShortPath(directory, (path) => listen(join(path, draftFolder, 's')));
  await chmod(join(folder, 's'), 0o600);
  await renameFile(join(folder, 's'), join(directory, socketName));
  await rm(folder, { recursive: true });
  // In a directory that was replaced meanwhile, the name may belong to another holder's socket.
  const socket = new HeldFile(join(directory, socketName));
  return async () => (socket.findLoss() === undefined ? rm(join(directory, socketName), { force: true }) : undefined);
}

/** Connects to the socket of a directory; `undefined` if nobody takes connections there now. @throws `EACCES` for that of another user. */
export async function connectIn(directory: string): Promise<Socket | undefined> {
  const dial = async (path: string): Promise<Socket> => {
    const socket = connect(path);
    await once(socket, 'connect');
    return socket.on('error', () => {});
  };
  try {
    if (isWindows) return await dial(await pipeOf(directory));
    return await byShortPath(directory, (path) => dial(join(path, socketName)));
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR', 'ECONNREFUSED', 'ECONNRESET', 'EAGAIN')) return undefined;
    throw error;
  }
}

/** Reaches a directory with a long path through a link that lasts as long as `use`. */
async function byShortPath<Result>(directory: string, use: (path: string) => Promise<Result>): Promise<Result> {
  if (Buffer.byteLength(directory) <= maxFolderBytes) return use(directory);
  // Linux has such a link for each open file, which also serves a container without a writable temporary folder.
  if (process.platform === 'linux' && existsSync('/proc/self/fd')) {
    const handle = await open(directory);
    return use(`/proc/self/fd/${handle.fd}`).finally(() => handle.close());
  }
  const folder = await mkdtemp(
    join(Buffer.byteLength(tmpdir()) < maxFolderBytes - 20 ? tmpdir() : '/tmp', 'flotilla-'),
  );
  try {
    await symlink(directory, join(folder, 'd'));
    return await use(join(folder, 'd'));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** The links in the path are resolved now, because the directory may not have existed when it was opened. */
async function pipeOf(directory: string): Promise<string> {
  const path = (await realpath(directory)).toLowerCase();
  return `\\\\.\\pipe\\${pipePrefix}-${createHash('sha256').update(path).digest('hex')}`;
}
