import { expect } from 'vitest';
import { type CommandCases, type CommandUnderTest, row } from './command-case.ts';

/**
 * The commands that work on the cluster's own coordination and, with `--etcd`, on any server of etcd's protocol. Names begin with
 * `space`, because two of these share their keys.
 */
export const coordinationCases: CommandCases<{ readonly space: string }> = {
  async lock(command, { space }) {
    const child = "console.log('token', process.env.FLOTILLA_FENCING_TOKEN, process.stdout.isTTY); process.exit(3)";
    await command.run([`${space}-nightly`, '--', process.execPath, '-e', child], /^token \d+ true\n$/, 3);
  },
  async elect(command, { space }) {
    const leader = command.start(`${space}-captain worsley`);
    await leader.shown(/^worsley\t\d+\n/);
    await command.interrupt(`${space}-captain --listen`, /^worsley\t\d+\n/);
    await command.interruptAt(leader, /^worsley/);
  },
  async 'service register'(command, { space }) {
    await command.interrupt(`${space}-web one 127.0.0.1:8080`, /^registered \w+-web\/one at 127.0.0.1:8080\n/);
  },
  async 'service list'(command, { space }) {
    const instance = '0b0e3f0c-5a51-4a39-9d0b-6f1f3a7c2e11';
    await command.startOther(`service register ${space}-api ${instance} 127.0.0.1:8080 --metadata a=b`).heard(/regis/);
    expect(await command.run(`${space}-api`, row(instance, '127.0.0.1:8080', 'healthy'))).toMatch(row('a=b'));
  },
  async 'service watch'(command, { space }) {
    const watch = command.start(`${space}-cache`);
    await watch.shown(/0 instances/);
    command.startOther(`service register ${space}-cache one 127.0.0.1:6379`);
    await command.interruptAt(watch, /1 instance\n[\s\S]*127.0.0.1:6379[\s\S]*┘\n/);
  },
  async 'config set'(command, { space }) {
    await command.run(`${space}/set 1`, /^\d+\n$/);
    await command.run(`${space}/set 2 --if-version 0`, /^error: configuration/, 73);
  },
  async 'config get'(command, { space }) {
    await set(command, `${space}/get`, 'blue');
    await command.run(`${space}/get`, /^blue\n$/);
  },
  async 'config delete'(command, { space }) {
    await set(command, `${space}/delete`, 'blue');
    await command.run(`${space}/delete`, /^$/);
    await command.run(`${space}/delete`, /^not found\n$/, 1);
  },
  async 'config list'(command, { space }) {
    const version = await set(command, `${space}/list/colour`, 'blue');
    await command.run(`${space}/list/`, new RegExp(`^${space}/list/colour\t${version}\tblue\n$`));
  },
  async 'config history'(command, { space }) {
    const note = ['--author', 'ada', '--comment', 'a first guess, to be measured under load'];
    const version = await set(command, `${space}/history`, JSON.stringify({ hosts: 'x'.repeat(90) }), ...note);
    await command.run(`${space}/history`, row(version, 'create', '[\\d-]+T[\\d:.]+Z', 'ada', 'a first'));
  },
  async 'config diff'(command, { space }) {
    const from = await set(command, `${space}/diff`, 'same\nold');
    const to = await set(command, `${space}/diff`, 'same\nnew');
    await command.run(`${space}/diff ${from} ${to}`, /^ same\n-old\n\+new\n$/);
  },
  async 'config rollback'(command, { space }) {
    const first = await set(command, `${space}/rollback`, 'old');
    await set(command, `${space}/rollback`, 'new');
    await command.run(`${space}/rollback ${first}`, /^\d+\n$/);
    expect(await command.other(`config get ${space}/rollback`)).toBe('old');
  },
  async 'config watch'(command, { space }) {
    const watch = command.start(`${space}/watch`);
    await watch.shown(/watching/);
    const version = await set(command, `${space}/watch`, 'blue');
    await command.interruptAt(watch, new RegExp(`\t${space}/watch\t${version}\tblue\n`));
  },
};

/** Sets a value of the configuration, and returns its version. */
async function set(command: CommandUnderTest, ...args: readonly string[]): Promise<string> {
  return (await command.other(['config', 'set', ...args])).trim();
}
