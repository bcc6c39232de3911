import { expect } from 'vitest';
import { type CommandCases, type CommandUnderTest, ctrlC, row } from './command-case.ts';

/**
 * The commands for users, roles and logins, as one story: each case builds on those before it. `node` is the address at which a node
 * speaks etcd's protocol.
 */
export const accountCases: CommandCases<{ readonly node: string }> = {
  async 'role add'(command) {
    await command.run('shop', /^role shop is there/);
  },
  async 'role grant'(command) {
    await command.run('shop read raw --prefix orders/', /^role shop may read .*orders\//);
    await command.run('shop write collection orders', /^role shop may write all keys of collection orders\n$/);
  },
  async 'role list'(command) {
    const text = await command.run('', row('shop', 'read', 'raw', 'orders/…'));
    expect(text).toMatch(row('write', 'collection orders', 'all keys'));
  },
  async 'role revoke'(command) {
    await command.run('shop read raw --prefix orders/', /^role shop may not read .*orders\//);
  },
  async 'user add'(command) {
    const abandoned = command.start('root');
    await abandoned.shown(/Password of root: /);
    abandoned.type(ctrlC);
    await command.expectEnd(abandoned, /^Password of root: \n$/, 130);
    await withPassword(command, 'root', 'first-secret', /^user root is there/m);
  },
  async 'user passwd'(command) {
    await withPassword(command, 'root', password, /^user root has another password/m);
  },
  async 'user grant'(command) {
    await command.run('root shop', /^user root has the role shop\n$/);
  },
  async 'user list'(command) {
    await command.run('', row('root', 'shop'));
  },
  async 'user revoke'(command) {
    await command.run('root shop', /^user root does not have the role shop\n$/);
  },
  async 'role delete'(command) {
    await command.run('shop', /^role shop is gone/);
  },
  async 'auth enable'(command) {
    await command.run('', /^error: root user does not have root role\n`flotilla user grant root root`/, 73);
    await command.other('user grant root root');
    await command.run('', /^users log in with their passwords/);
  },
  async 'auth status'(command) {
    await withPassword(command, '--user root', password, /^users log in with their passwords\n$/m);
  },
  async 'config set'(command, { node }) {
    await withPassword(command, `guarded 1 --etcd ${node} --etcd-user root`, password, /^\d+\n$/m);
    await withPassword(command, `guarded 2 --etcd ${node} --etcd-user root`, 'a-wrong-one', /^error: /m, 77);
  },
  async 'auth disable'(command) {
    await withPassword(command, '--user root', password, /^everybody may do everything\n$/m);
  },
  async 'user delete'(command) {
    await command.run('root', /^user root is gone/);
  },
};

const password = 'second-secret';

/** Runs a command that asks for root's password, which the screen must not show. */
async function withPassword(command: CommandUnderTest, args: string, typed: string, shows: RegExp, code = 0) {
  const terminal = command.start(args);
  await terminal.shown(/Password of root: /);
  terminal.type(`${typed}\r`);
  expect(await command.expectEnd(terminal, shows, code)).not.toContain(typed);
}
