// A command is a client of the program that holds a shared directory, and never takes over from that program. It holds a closed directory
// as a stand-in, until a program comes.
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { hasHolder, type OpenedDirectory, openSharedDirectory, ownerOtherThanRoot } from '@flotilla/embedded/shared';
import { firstServedFormat, isDirectoryLocked } from '@flotilla/engine';
import { hasCode, poll, retryPolicies, silentLogger } from '@flotilla/runtime';
import { identifyDirectory } from './check/data-directory.ts';
import { type CommandContext, CommandError } from './command-context.ts';
import { exitCode } from './exit-code.ts';

/** What opening a directory needs of a command. */
export type DirectoryContext = Pick<CommandContext, 'interrupt' | 'options' | 'runtime'>;

/** How long a locked directory without a socket is taken for one that is changing its holder. */
const changeMs = 2_000;

/** Whether a program holds the directory and shares it. */
export async function isShared({ interrupt, runtime }: DirectoryContext, given: string): Promise<boolean> {
  const path = await realpath(given).catch(() => undefined);
  if (path === undefined) return false;
  const found = await poll(
    runtime,
    { policy: retryPolicies.change, signal: interrupt, timeoutMs: changeMs },
    async () => {
      // Only the lock tells whether the holder behind a socket that this user may not use is still there.
      const isHeld = await hasHolder(path).catch(() => undefined);
      if (isHeld === true) return 'shared';
      if (!(await isDirectoryLocked(join(path, 'kv')))) return 'closed';
      if (isHeld === undefined) throw notPermitted(path);
      return undefined;
    },
  );
  return found === 'shared';
}

/** Opens the one directory of `--data-dir`. @throws {CommandError} */
export async function openDirectory(context: DirectoryContext, open = openSharedDirectory): Promise<OpenedDirectory> {
  const { interrupt: signal, options } = context;
  const { dataDir = [], etcd, timeoutMs } = options;
  const [path] = dataDir;
  if (path === undefined || dataDir.length > 1) {
    throw new CommandError('this command takes one --data-dir', exitCode.usage);
  }
  if (etcd !== undefined) throw new CommandError('--data-dir and --etcd exclude each other', exitCode.usage);
  if (!(await isShared(context, path))) await checkHolding(path);
  const runtime = { ...context.runtime, logger: silentLogger };
  return open(path, { role: 'standIn', runtime, signal, timeoutMs, openTimeoutMs: timeoutMs }).catch(
    (cause: unknown) => {
      throw explained(cause, path);
    },
  );
}

/** Refuses to hold a directory where that would create a database, or leave one that its program cannot open. */
async function checkHolding(given: string): Promise<void> {
  const { marker, path } = await identifyDirectory(given);
  if (marker === undefined) {
    throw new CommandError(`${path} is not a whole directory of open()`, exitCode.usage, {
      hint: '`flotilla check` tells what it holds',
    });
  }
  if (marker.format < firstServedFormat) {
    throw new CommandError(
      `${path} has the format of an earlier version, which this command would convert`,
      exitCode.notDone,
      {
        hint: 'upgrade the program, and let it open the directory first',
      },
    );
  }
  const owner = await ownerOtherThanRoot(path);
  if (owner === undefined) return;
  throw new CommandError(
    `no program shares ${path} now, and root's files there would lock its owner out`,
    exitCode.notPermitted,
    {
      hint: `run the command as user ${owner}`,
    },
  );
}

function notPermitted(path: string): CommandError {
  return new CommandError(`${path} is held by a process of another user`, exitCode.notPermitted, {
    hint: 'run the command as that user',
  });
}

/** Errors are told apart by their codes, because the console has its own copies of the classes. */
function explained(cause: unknown, path: string): unknown {
  if (!Error.isError(cause)) return cause;
  if (hasCode(cause, 'engineLocked')) {
    return new CommandError(`${path} is in use by a process that does not share it`, exitCode.notDone, {
      cause,
      hint: 'a program shares it by open(directory, { shared: true }); a node is reached by --scheduler',
    });
  }
  if (hasCode(cause, 'formatVersionMismatch')) return new CommandError(cause.message, exitCode.usage, { cause });
  if (hasCode(cause, 'engineCorrupted')) return new CommandError(cause.message, exitCode.badData, { cause });
  const isDenied = /\b(EACCES|EPERM|EROFS)\b|permission denied/i.test(cause.message);
  return isDenied ? new CommandError(`cannot open ${path}: ${cause.message}`, exitCode.notPermitted, { cause }) : cause;
}
