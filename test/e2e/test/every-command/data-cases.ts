import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findFreeBase } from '@flotilla/test-harness';
import { expect, onTestFinished } from 'vitest';
import { CommandCluster } from '../../src/command-cluster.ts';
import { type CommandCases, ctrlD } from './command-case.ts';

const noMachine = /^error: book\.\w+: no replica has the machine/;

/** The commands for keys and files, and those that need no cluster. `directory` is their working directory. */
export const dataCases: CommandCases<{ readonly directory: string }> = {
  async put(command) {
    await command.run('ship Endurance', /^ok\n$/);
    const typed = command.start('typed -');
    typed.type(`by hand\r${ctrlD}`);
    await command.expectEnd(typed, /^by hand\nok\n$/);
    expect(await command.other('get typed')).toBe('by hand\n');
  },
  async get(command) {
    await command.other('put boat Caird');
    await command.run('boat', /^Caird\n$/);
    await command.run('nothing', /^not found\n$/, 1);
  },
  async delete(command) {
    await command.other('put gone 1');
    await command.run('gone', /^ok\n$/);
    expect(await command.other('scan --prefix gone')).toBe('');
    await command.other('put gone/1 1');
    await command.other('put gone/2 2');
    await command.run('--prefix gone/', /deleted 2 keys\n$/);
    expect(await command.other('scan --prefix gone')).toBe('');
  },
  async scan(command) {
    await command.other('put crew/worsley captain');
    await command.run('--prefix crew/', /^crew\/worsley\tcaptain\n1 record\n$/);
  },
  async count(command) {
    await command.other(['put', '["a", 1]', '{"kg":3}', '--in', 'crates', '--keys', 'tuple']);
    await command.run('--in crates --where kg>1', /^1\n$/);
  },
  async aggregate(command) {
    await command.other(['put', '["a", 1]', '{"kg":3}', '--in', 'sacks', '--keys', 'tuple']);
    await command.run('--in sacks --sum kg --group-by key:0', /sum\(kg\)[\s\S]*a\W+1\W+3\W/);
  },
  async shell(command) {
    await command.run('--data-dir nowhere', /^error: nowhere does not exist\n$/, 64);
  },
  async txn(command) {
    const typed = command.start('');
    typed.type(`put alice 70\rget alice\r${ctrlD}`);
    await command.expectEnd(typed, /^alice\t70\nok: 1 change\n$/m);
  },
  async load(command, { directory }) {
    await writeFile(join(directory, 'fruit.csv'), 'key,value\nfruit/apple,red\nfruit/plum,blue\n');
    await command.run('fruit.csv', /loaded 2 records/);
    expect(await command.other('get fruit/plum')).toBe('blue');
    // Input that has not ended keeps the load running, so that it draws its progress.
    const typed = command.start('- --format tsv --no-header');
    typed.type('fruit/fig\tgreen\rfruit/lime\tgreen\r');
    await typed.shown(/records/);
    typed.type(ctrlD);
    await command.expectEnd(typed, /loaded 2 records/);
  },
  async export(command, { directory }) {
    await command.other('put port/grytviken 54S');
    await command.run('ports.csv --prefix port/', /^wrote 1 record to ports.csv\n$/);
    expect(await readFile(join(directory, 'ports.csv'), 'utf8')).toContain('port/grytviken,54S');
  },
  async 'collection import'(command) {
    await command.other('put dog/shakespeare leader');
    await command.run('dogs --from raw --prefix dog/', /copied 1 key into dogs\n$/);
  },
  async 'collection list'(command) {
    await command.run('', /dogs +│ collection │ < 16 KiB/);
  },
  async 'index create'(command) {
    await command.other(['put', 'ada', '{"team":"red"}', '--in', 'users']);
    await command.run('team --on team --in users', /index team of users is ready\n$/);
  },
  async 'index list'(command) {
    await command.run('', /users.+team.+team.+no.+ready/);
  },
  async 'index get'(command) {
    await command.run('team red --in users', /^ada\t{"team":"red"}\n1 record\n$/);
  },
  async 'index scan'(command) {
    await command.run('team --keys-only --in users', /^ada\n1 record\n$/);
  },
  async 'index check'(command) {
    await command.run('', /index team of users is whole: 1 of 1 key indexed\n$/);
  },
  async 'index drop'(command) {
    await command.run('team --in users', /^ok\n$/);
  },
  async 'migration take-back'(command) {
    await command.run('1', /only an unfinished step can be taken back/, 65);
  },
  async 'queue add'(command) {
    await command.run('mails {} --id welcome', /^welcome\n$/);
  },
  async 'queue list'(command) {
    await command.other('queue add reports 1 --delay-ms 600000');
    await command.run('', /reports\W+0\W+1\W+0\W+0\W/);
  },
  async 'queue jobs'(command) {
    await command.other('queue add exports 1 --id monday');
    await command.run('exports --state waiting', /monday\W+waiting\W+0\W/);
  },
  async 'queue show'(command) {
    await command.other('queue add imports 7 --id tuesday');
    await command.run('imports tuesday', /^id +tuesday\nstate +waiting\nattempts +0\nsince +\S+\nvalue +7\n$/);
  },
  async 'queue schedules'(command) {
    await command.run('', /^there are no schedules\n$/);
  },
  async 'queue failed'(command) {
    await command.other('queue add invoices 1');
    await command.run('invoices', /^no job has failed\n$/);
  },
  async 'queue retry'(command) {
    await command.other('queue add mails 1 --id greeting');
    await command.run('mails farewell', /^error: the queue has no failed job "farewell"\n/, 1);
  },
  async 'queue remove'(command) {
    await command.other('queue add mails 1 --id reminder');
    await command.run('mails reminder', /^ok\n$/);
  },
  // These nodes run no machine. `machines.long.test.ts` has the commands on a node that does.
  async 'machine call'(command) {
    await command.run('book tea place {}', noMachine, 73);
  },
  async 'machine query'(command) {
    await command.run('book tea depth', noMachine, 73);
  },
  async 'machine watch'(command) {
    await command.run('book tea depth', noMachine, 73);
  },
  async 'machine delete'(command) {
    await command.run('book tea', noMachine, 73);
  },
  async 'transaction list'(command) {
    await command.run('', /^(no transaction holds a lock or a claim\n$|┌)/);
  },
  async 'transaction abort'(command) {
    await command.run('17', /^error: no transaction 17 holds a lock or a claim\n/, 1);
  },
  async watch(command) {
    await command.interrupt('--in dogs --initial', /^put\t\w{32}\tdog\/shakespeare\tleader\ncurrent\t\w{32}\n/);
  },
  async console(command) {
    await command.run('--data-dir nowhere', /^error: nowhere does not exist\n$/, 64);
  },
  async backup(command, { directory }) {
    await command.run('monday.backup', / in \d+ records, in .*: monday.backup\n$/);
    expect(existsSync(join(directory, 'monday.backup'))).toBe(true);
  },
  async restore(command, { directory }) {
    await command.other('put saved yes');
    await command.other(['backup', join(directory, 'tuesday.backup')]);
    const empty = await CommandCluster.start(1);
    onTestFinished(() => empty.close());
    await command.run(`tuesday.backup --scheduler ${empty.schedulerAddress}`, /restored: .* records/);
    expect(await command.other(`get saved --scheduler ${empty.schedulerAddress}`)).toBe('yes');
  },
  async recover(command) {
    const old = await CommandCluster.start(1);
    onTestFinished(() => old.close());
    await command.other(`put saved yes --scheduler ${old.schedulerAddress}`);
    const { dataDir } = old.processes.planOf(0);
    await command.run(['--data-dir', dataDir], /^error: .* is in use\n/, 73);
    await old.processes.kill(0);
    await old.processes.kill('scheduler');
    await command.run(['--data-dir', dataDir], /No acknowledged write is lost.[\s\S]*Nothing was changed/);
    await command.run(['--data-dir', dataDir, '--yes'], /the new cluster \d+ is made/);
  },
  async check(command) {
    const old = await CommandCluster.start(1);
    onTestFinished(() => old.close());
    await command.other(`put saved yes --scheduler ${old.schedulerAddress}`);
    await command.other(`config set colour red --scheduler ${old.schedulerAddress}`);
    const { dataDir } = old.processes.planOf(0);
    await command.run(['--data-dir', dataDir], /^error: .* is in use\n/, 73);
    await old.processes.kill(0);
    await command.run(['--data-dir', dataDir], /is whole \(directory of a storage node, format \d\)\n$/);
    await writeFile(join(dataDir, 'kv', 'CURRENT'), 'what');
    const saved = join(old.directory, 'saved.backup');
    await command.run(['--data-dir', dataDir, '--export', saved], /CURRENT: .*\n {4}affected: any key\nExported/, 65);
    const empty = await CommandCluster.start(1);
    onTestFinished(() => empty.close());
    await command.other(['restore', saved, '--scheduler', empty.schedulerAddress]);
    expect(await command.other(`get saved --scheduler ${empty.schedulerAddress}`)).toBe('yes');
    expect(await command.other(`config get colour --scheduler ${empty.schedulerAddress}`)).toContain('red');
  },
  async 'cert init'(command) {
    await command.run('', /certs\/ca\.crt\n.*ca\.key\n.*root\.crt\n.*root\.key\n/);
  },
  async 'cert node'(command, { directory }) {
    await command.other(['cert', 'init', '--certs', join(directory, 'for-node')]);
    await command.run('--certs for-node --host db1,10.0.0.1', /for-node\/node\.crt\n.*node\.key\nNext: flotilla-node/);
  },
  async 'cert client'(command, { directory }) {
    await command.other(['cert', 'init', '--certs', join(directory, 'for-client')]);
    await command.run('alice --certs for-client --to for-alice', /for-alice\/alice\.crt\n.*alice\.key\n/);
  },
  async completion(command) {
    await command.run('bash', /^complete .* flotilla\n$/m);
  },
  async playground(command) {
    const base = await findFreeBase([0, 1, 10, 11]);
    const playground = command.start(`--nodes 1 --logs --base-port ${base}`);
    const text = await command.interruptAt(playground, /A cluster of 1 node is ready[\s\S]*Ctrl-C stops it all/, 0);
    expect(text).toMatch(/^node-1 │ /m);
    expect(text).toMatch(/everything has stopped; the data stays\n$/);
  },
};
