// etcd's `--force-new-cluster` is `flotilla recover` on this member's directory. The command runs as a process of its own: it belongs to
// another program, and the node has no use for the memory that it takes.
import { type ExecFileException, execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { syncDirectory } from '@flotilla/runtime';
import { findSurvivors } from '@flotilla/scheduler-client';
import type { DataDirectory } from '../data-directory.ts';
import { NodeError } from '../node-error.ts';
import { knownEndpoints } from '../scheduler-link.ts';
import type { CheckedStart } from '../start-checks.ts';

/** What `flotilla recover --json` prints, as far as it matters here. */
interface Recovery {
  readonly ranges: readonly { readonly keys: string; readonly state: 'whole' | 'doubtful' | 'lost' }[];
  readonly clusterId?: number;
  readonly originals?: string;
}

/** The exit code with which the command refuses a directory of another user. */
const notPermitted = 77;

/**
 * Makes the directory a cluster of one, unless the start before had the flag too. A flag that was left set would otherwise give up the members
 * that have joined since, with the writes that only they have, whenever this member is the first to come back after an outage.
 *
 * @throws {NodeError}; the directory is as it was then.
 */
export async function forceNewCluster(start: CheckedStart): Promise<void> {
  const { directory, runtime } = start;
  if (existsSync(notePath(directory))) {
    runtime.logger.warn(
      '--force-new-cluster has no effect, because the last start had it too; to force again, start once without it, or run flotilla recover',
    );
    return;
  }
  if (directory.identity.storeId !== undefined) await recoverAlone(start);
  await writeFile(notePath(directory), 'The last start had --force-new-cluster.\n');
  await syncDirectory(directory.path);
}

/** Notes a start without the flag, after which the flag works again. */
export async function forgetForcing(directory: DataDirectory): Promise<void> {
  await rm(notePath(directory), { force: true });
}

function notePath({ path }: DataDirectory): string {
  return join(path, 'FORCED');
}

async function recoverAlone(start: CheckedStart): Promise<void> {
  const { directory, runtime } = start;
  await refuseRunningMembers(start);
  runtime.logger.warn('--force-new-cluster: making a cluster of one from the data of this member');
  const lost = (await recover(start)).ranges.filter(({ keys, state }) => state === 'lost' && keys !== '(unused)');
  if (lost.length > 0) {
    throw new NodeError(
      'damagedData',
      `--force-new-cluster: ${directory.path} has no replica of ${lost.map(({ keys }) => keys).join(', ')}; use another member, or see ` +
        'flotilla recover --help',
    );
  }
  const { clusterId, originals } = await recover(start, '--yes', '--max-replicas', '1');
  runtime.logger.warn('the former members are given up; add new ones, which start with empty directories', {
    clusterId,
    originals,
  });
}

/** The command looks for them too, but lacks the certificates that the members ask for. */
async function refuseRunningMembers({ config, directory, members, runtime, signal }: CheckedStart): Promise<void> {
  const { clusterId = 0 } = directory.identity;
  const { running, successor } = await findSurvivors(clusterId, knownEndpoints(config, members), runtime, signal);
  if (successor === undefined && running.length === 0) return;
  const obstacle =
    successor === undefined
      ? `the cluster still runs at ${running.join(' and ')}; stop all other members first, or start without the flag`
      : `the member at ${successor} has made a new cluster already; add this member there, and start it empty and without the flag`;
  throw new NodeError('otherCluster', `--force-new-cluster: ${obstacle}`);
}

async function recover({ directory, signal }: CheckedStart, ...options: readonly string[]): Promise<Recovery> {
  const args = [commandPath(), '--json', 'recover', '--data-dir', directory.path, ...options];
  // The command would take the node's variables for its own.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('FLOTILLA_')));
  try {
    const { stdout } = await promisify(execFile)(process.execPath, args, {
      env,
      signal,
      killSignal: 'SIGINT',
      maxBuffer: 2 ** 28,
    });
    return JSON.parse(stdout) as Recovery;
  } catch (cause) {
    signal.throwIfAborted();
    const { code, message, stderr } = cause as ExecFileException;
    const reason = `--force-new-cluster: flotilla recover has failed: ${stderr?.toString().trim() || message}`;
    throw new NodeError(code === notPermitted ? 'directoryNotWritable' : 'damagedData', reason, { cause });
  }
}

/** The command's folder lies beside this program's. It is `cli` in a checkout, and `ctl` in the package. */
function commandPath(): string {
  const programs = join(fileURLToPath(import.meta.url), '../../../..');
  return join(programs, existsSync(join(programs, 'cli')) ? 'cli' : 'ctl', 'bin', 'flotilla.js');
}
