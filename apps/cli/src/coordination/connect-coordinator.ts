import type { Coordinator, CoordinatorOptions } from '@flotilla/coordination';
import type { Runtime } from '@flotilla/runtime';
import { CommandError, type GlobalOptions } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { readPassword } from '../password.ts';
import type { Terminal } from '../terminal.ts';

/**
 * Opens coordination: of the etcd cluster that the options name, or of the cluster of storage nodes.
 *
 * @throws {CommandError} for a user without a password; {CoordinationError}.
 */
export async function connectCoordinator(
  options: GlobalOptions,
  runtime: Runtime,
  terminal: Pick<Terminal, 'askSecret'>,
  signal?: AbortSignal,
): Promise<Coordinator> {
  const { etcd, scheduler, timeoutMs } = options;
  const where: CoordinatorOptions =
    etcd === undefined
      ? { cluster: { schedulers: scheduler.split(','), isShortLived: true } }
      : { endpoints: etcd, ...(await userOf(options, terminal)) };
  // Loaded when asked for only: no command of raw data needs it.
  const { create } = await import('./create-coordinator.ts');
  const coordinator = await create({ ...where, dialTimeoutMs: timeoutMs, runtime });
  if (etcd === undefined) return coordinator;
  try {
    // The etcd backend connects at its first call, which would be retried for much longer than `--timeout-ms`.
    await coordinator.ping({ timeoutMs, signal });
    return coordinator;
  } catch (error) {
    await coordinator.close();
    throw error;
  }
}

/** The user of etcd with the password: from a file, from the person at the terminal, or behind a colon, where others may read it. */
async function userOf(
  { etcdPasswordFile, etcdUser }: GlobalOptions,
  terminal: Pick<Terminal, 'askSecret'>,
): Promise<Pick<CoordinatorOptions, 'username' | 'password'>> {
  if (etcdUser === undefined) return {};
  const colon = etcdUser.indexOf(':');
  const username = colon < 0 ? etcdUser : etcdUser.slice(0, colon);
  // What was given is not repeated: it may be a password.
  if (username === '') throw new CommandError('--etcd-user: expected a name', exitCode.usage);
  if (etcdPasswordFile === undefined && colon >= 0) return { username, password: etcdUser.slice(colon + 1) };
  const source = { file: etcdPasswordFile, option: '--etcd-password-file' };
  return { username, password: await readPassword(username, source, terminal) };
}
