import { Argument, type Command, Option } from 'commander';
import { collectionName } from '../collection/collection-option.ts';
import { type Run, runs } from '../command-action.ts';
import { areas, rights } from './right-name.ts';

const roleHelp = `
Rights: read or write keys, which are raw (put, get, scan), of transactions, of
coordination (locks, services, configuration, and all keys of etcd's clients),
or of a collection; monitor: monitor the cluster; admin: do everything.

Examples:
  flotilla role add shop
  flotilla role grant shop read raw --prefix orders/
  flotilla role grant shop write transactions --all
  flotilla role grant shop write collection orders
  flotilla role add watchers
  flotilla role grant watchers monitor
  flotilla user grant alice shop`;

/** Adds `user …`, `role …` and `auth …`, which manage a cluster's permissions. Users and roles are those of etcd's clients too. */
export function addAccountCommands(program: Command, run: Run): void {
  addUsers(program, run);
  addRoles(program, run);
  const auth = program.command('auth').description('turn password authentication on or off');
  const changes = [
    ['enable', 'turn password authentication on; etcd clients then have to log in', 'enableAccounts'],
    ['disable', 'turn password logins off', 'disableAccounts'],
    ['status', 'show whether password authentication is on', 'accountsStatus'],
  ] as const;
  for (const [name, description, command] of changes) {
    auth
      .command(name)
      .description(description)
      .action(runs(run, async () => (await import('./auth-commands.ts'))[command]));
  }
}

function addUsers(program: Command, run: Run): void {
  const user = program.command('user').description('show, add and remove users, and give them roles');
  const passwordFile = () => new Option('--password-file <path>', 'reads the password from the first line of a file');
  user
    .command('list')
    .description('every user with their roles')
    .action(runs(run, async () => (await import('./user-commands.ts')).userList));
  user
    .command('add')
    .description('add a user without roles; asks for a password')
    .argument('<name>')
    .addOption(passwordFile())
    .option('--no-password', 'the user is known by a certificate alone')
    .action(runs(run, async () => (await import('./user-commands.ts')).addUser, 'user'));
  user
    .command('passwd')
    .description('give a user another password')
    .argument('<name>')
    .addOption(passwordFile())
    .action(runs(run, async () => (await import('./user-commands.ts')).changePassword, 'user'));
  user
    .command('delete')
    .description('delete a user; the logins and certificates of that name become invalid')
    .argument('<name>')
    .action(runs(run, async () => (await import('./user-commands.ts')).deleteUser, 'user'));
  const changes = [
    ['grant', 'give a user a role', 'grantRole'],
    ['revoke', 'take a role from a user', 'revokeRole'],
  ] as const;
  for (const [name, description, change] of changes) {
    user
      .command(name)
      .description(description)
      .argument('<name>')
      .argument('<role>')
      .action(runs(run, async () => (await import('./user-commands.ts'))[change], 'user', 'role'));
  }
}

function addRoles(program: Command, run: Run): void {
  const role = program.command('role').description('manage roles and their permissions').addHelpText('after', roleHelp);
  role
    .command('list')
    .description('list the roles with their permissions')
    .action(runs(run, async () => (await import('./role-commands.ts')).roleList));
  const whole = [
    ['add', 'add a role without permissions', 'addRole'],
    ['delete', 'delete a role, and revoke it from all users', 'deleteRole'],
  ] as const;
  for (const [name, description, change] of whole) {
    role
      .command(name)
      .description(description)
      .argument('<role>')
      .action(runs(run, async () => (await import('./role-commands.ts'))[change], 'role'));
  }
  const changes = [
    ['grant', 'grant a permission to a role', 'grantRight'],
    ['revoke', 'revoke a permission; name the same keys as in the grant', 'revokeRight'],
  ] as const;
  for (const [name, description, change] of changes) {
    role
      .command(name)
      .description(description)
      .argument('<role>')
      .addArgument(new Argument('<permission>').choices(rights))
      .addArgument(new Argument('[area]', 'the key space that the permission applies to').choices(areas))
      .argument('[name]', 'the collection; all its keys unless options say which', collectionName)
      .option('--prefix <text>', 'all keys with this prefix')
      .option('--key <key>', 'one key')
      .option('--from <key>', 'keys from this one on')
      .option('--to <key>', 'keys up to but without this one')
      .option('--all', 'every key')
      .option('--hex', 'keys are written in hexadecimal')
      .option('--base64', 'keys are written in base64')
      .action(
        runs(run, async () => (await import('./role-commands.ts'))[change], 'role', 'right', 'area', 'collection'),
      );
  }
}
