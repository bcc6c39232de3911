import { expect } from 'vitest';
import { type CommandCases, type CommandUnderTest, row } from './command-case.ts';

/** The commands of the available registry, whose one node is at the address `registry`. */
export const discoveryCases: CommandCases<{ readonly registry: string }> = {
  async 'discovery register'(command) {
    await command.interrupt('shop host-1 127.0.0.1:9000', /^registered shop\/host-1 in zone01\n/);
  },
  async 'discovery apps'(command) {
    await register(command, 'till');
    await command.run('', row('dev', 'till', 1, 1, 'zone01'));
  },
  async 'discovery instances'(command) {
    await register(command, 'stock');
    await command.run('stock', row('zone01', 'host-1', 'ready', 'grpc://127.0.0.1:9000'));
  },
  async 'discovery nodes'(command, { registry }) {
    await command.run('', row('zone01', registry));
  },
  async 'discovery set'(command) {
    await register(command, 'mail');
    await command.run('mail host-1 --status waiting', /^$/);
    expect(await command.other('discovery instances mail --json')).toContain('"status":"waiting"');
  },
  async 'discovery cancel'(command) {
    await register(command, 'search');
    await command.run('search host-1', /^$/);
    expect(await command.other('discovery apps')).not.toContain('search');
  },
};

function register(command: CommandUnderTest, app: string): Promise<void> {
  return command.startOther(`discovery register ${app} host-1 127.0.0.1:9000`).heard(/registered/);
}
