import { etcdserverpb } from '@flotilla/protocol';
import { userNamePattern } from '@flotilla/security';
import { type Command, type CommandContext, CommandError, printResult } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { readPassword } from '../password.ts';
import { TextTable } from '../text-table.ts';
import { AccountsClient } from './accounts-client.ts';

const { Auth } = etcdserverpb;

/** The options of commands that take a password. */
export interface PasswordArguments {
  readonly user: string;
  readonly passwordFile?: string | undefined;
}

/** The options of `user add`. */
export interface UserAddArguments extends PasswordArguments {
  /** False for a user who is known by a certificate alone. */
  readonly password: boolean;
}

/** `user add`. */
export const addUser: Command<UserAddArguments> = async (context, { password: hasPassword, ...args }) => {
  const { user: name } = args;
  if (!userNamePattern.test(name)) {
    throw new CommandError(`${JSON.stringify(name)} cannot be a user's name`, exitCode.usage, {
      hint: 'letters and digits, and within them . _ @ -; 64 of them at the most',
    });
  }
  const password = hasPassword ? await askPassword(context, args) : '';
  const accounts = await AccountsClient.connect(context);
  await accounts.call(Auth.userAdd, { name, password, options: { noPassword: !hasPassword } });
  const next = `\`flotilla user grant ${name} ROLE\` gives a role, \`flotilla cert client ${name}\` makes a certificate`;
  return printResult(context, { user: name, state: 'added' }, `user ${name} is there; ${next}\n`);
};

/** `user passwd`: sets a new password and invalidates the logins made with the old one. */
export const changePassword: Command<PasswordArguments> = async (context, args) => {
  const password = await askPassword(context, args);
  const accounts = await AccountsClient.connect(context);
  await accounts.call(Auth.userChangePassword, { name: args.user, password });
  return printResult(context, { user: args.user, state: 'changed' }, `user ${args.user} has another password\n`);
};

/** `user delete`. */
export const deleteUser: Command<{ readonly user: string }> = async (context, { user }) => {
  const accounts = await AccountsClient.connect(context);
  await accounts.call(Auth.userDelete, { name: user });
  return printResult(
    context,
    { user, state: 'deleted' },
    `user ${user} is gone, and a certificate of that name opens nothing\n`,
  );
};

/** `user grant`: gives a role. */
export const grantRole: Command<{ readonly user: string; readonly role: string }> = async (context, { role, user }) => {
  const accounts = await AccountsClient.connect(context);
  await accounts.call(Auth.userGrantRole, { user, role });
  return printResult(context, { user, granted: role }, `user ${user} has the role ${role}\n`);
};

/** `user revoke`: takes a role away. */
export const revokeRole: Command<{ readonly user: string; readonly role: string }> = async (
  context,
  { role, user: name },
) => {
  const accounts = await AccountsClient.connect(context);
  await accounts.call(Auth.userRevokeRole, { name, role });
  return printResult(context, { user: name, revoked: role }, `user ${name} does not have the role ${role}\n`);
};

/** `user list`: every user with their roles. */
export const userList: Command<Readonly<Record<never, never>>> = async (context) => {
  const accounts = await AccountsClient.connect(context);
  const { users: names } = await accounts.call(Auth.userList, {});
  const users = await Promise.all(
    names.map(async (name) => ({ user: name, roles: (await accounts.call(Auth.userGet, { name })).roles })),
  );
  const table = new TextTable(context.terminal, ['user', 'roles']);
  for (const { roles, user } of users) table.push(user, roles.join(', '));
  return printResult(context, { users }, table.toString());
};

function askPassword({ terminal }: CommandContext, { passwordFile, user }: PasswordArguments): Promise<string> {
  return readPassword(user, { file: passwordFile, option: '--password-file' }, terminal);
}
