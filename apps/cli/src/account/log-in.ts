import { etcdserverpb } from '@flotilla/protocol';
import { Deadline, type Runtime } from '@flotilla/runtime';
import { findUser, usersIn, withCertificates } from '@flotilla/security';
import { CommandError, type GlobalOptions } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { readPassword } from '../password.ts';
import type { Terminal } from '../terminal.ts';
import { type CallFailure, callOnce } from './call-once.ts';

const { Auth } = etcdserverpb;
const unimplemented = 12;

/**
 * Returns the runtime authenticated as the user in the options: by that user's certificate, or by a password and another
 * certificate.
 *
 * @throws {CertificateError}; {CommandError} when the login fails.
 */
export async function withUser(options: GlobalOptions, runtime: Runtime, terminal: Terminal): Promise<Runtime> {
  const { certs: directory, user } = options;
  if (directory === undefined) return runtime;
  const users = await usersIn(directory);
  // A node's machine has no other certificate.
  if (user === 'node' && users.length === 0) return withCertificates(runtime, { directory, name: user });
  const name = user === undefined || !users.includes(user) ? await findUser(directory) : user;
  const certified = await withCertificates(runtime, { directory, name });
  if (user === undefined || user === name) return certified;
  return withCertificates(runtime, { directory, name, login: await logIn(user, options, certified, terminal) });
}

/** Logs in at the first node that can be reached, and returns the token. @throws {CommandError} */
export async function logIn(
  name: string,
  { scheduler, timeoutMs, userPasswordFile }: GlobalOptions,
  runtime: Runtime,
  terminal: Terminal,
): Promise<string> {
  const source = { file: userPasswordFile, option: '--user-password-file' };
  const password = await readPassword(name, source, terminal);
  const deadline = new Deadline(runtime, { timeoutMs });
  let failure: CallFailure | undefined;
  for (const address of scheduler.split(',')) {
    const limits = { timeoutMs: deadline.remainingMs };
    const outcome = await callOnce(address, runtime, Auth.authenticate, { name, password }, limits);
    if ('response' in outcome) return outcome.response.token;
    failure = outcome.failure;
  }
  const isScheduler = failure?.code === unimplemented;
  const reason = isScheduler ? 'that is a scheduler' : (failure?.details ?? '').replace(/^etcdserver: /, '');
  throw new CommandError(`${name} cannot log in at ${scheduler}: ${reason}`, exitCode.notPermitted, {
    cause: failure,
    ...(isScheduler ? { hint: '--scheduler takes the address of any node, too' } : {}),
  });
}
