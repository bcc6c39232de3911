import { etcdserverpb } from '@flotilla/protocol';
import { type Command, CommandError, printResult } from '../command-context.ts';
import { AccountsClient } from './accounts-client.ts';

const { Auth } = etcdserverpb;
type None = Readonly<Record<never, never>>;

/** `auth enable`: users can log in by password, and etcd's clients have to. */
export const enableAccounts: Command<None> = async (context) => {
  const accounts = await AccountsClient.connect(context);
  if (context.options.certs !== undefined) await ensureRoot(accounts);
  await accounts.call(Auth.authEnable, {});
  return printResult(
    context,
    { enabled: true },
    'users log in with their passwords; a user with a certificate needs no password\n',
  );
};

/** `auth disable`. */
export const disableAccounts: Command<None> = async (context) => {
  const accounts = await AccountsClient.connect(context);
  await accounts.call(Auth.authDisable, {});
  const certified = 'users with a certificate may still do only what was granted';
  const text = context.options.certs === undefined ? 'everybody may do everything' : `nobody can log in; ${certified}`;
  return printResult(context, { enabled: false }, `${text}\n`);
};

/** `auth status`. */
export const accountsStatus: Command<None> = async (context) => {
  const accounts = await AccountsClient.connect(context);
  const { authRevision, enabled } = await accounts.call(Auth.authStatus, {});
  const text = enabled ? 'users log in with their passwords' : 'nobody has to log in';
  return printResult(context, { enabled, revision: Number(authRevision) }, `${text}\n`);
};

/** etcd wants a user root. Where root is known by a certificate, that one needs no password. */
async function ensureRoot(accounts: AccountsClient): Promise<void> {
  await accounts.call(Auth.userAdd, { name: 'root', options: { noPassword: true } }).catch((error: Error) => {
    if (error.message !== 'user name already exists') throw error;
  });
  await accounts.call(Auth.userGrantRole, { user: 'root', role: 'root' }).catch((error: unknown) => {
    if (!(error instanceof CommandError)) throw error;
  });
}
