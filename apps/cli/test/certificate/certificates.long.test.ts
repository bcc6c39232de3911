import { chown, cp, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readCertificates } from '@flotilla/security';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { exitCode } from '../../src/exit-code.ts';
import { CommandBench } from '../run-command.ts';

let directory: string;
let bench: CommandBench;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-certs-'));
  bench = new CommandBench();
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const dayMs = 86_400_000;
const inside = (...path: string[]): string => join(directory, ...path);

async function cert(home: string, ...args: readonly string[]): Promise<number> {
  bench.clear();
  return bench.run('--certs', inside(home), 'cert', ...args);
}

/** Reads a set as programs do; the bench's time stands at its beginning. */
function read(home: string, name: string, afterDays = 0) {
  return readCertificates({ directory: inside(home), name }, bench.nowMs + afterDays * dayMs);
}

describe('flotilla cert', () => {
  test('makes an authority, a client certificate for root, and one for each node', async () => {
    expect(await cert('certs', 'init')).toBe(exitCode.ok);
    expect(await cert('certs', 'node', '--host', 'db1,10.0.0.1,[::2],lb.internal')).toBe(exitCode.ok);
    expect(await cert('certs', 'node', '--host', 'db2', '--to', inside('db2'))).toBe(exitCode.ok);
    for (const [home, name] of [
      ['certs', 'root'],
      ['certs', 'node'],
      ['db2', 'node'],
    ] as const) {
      expect((await read(home, name)).validUntilMs).toBeGreaterThan(bench.nowMs + 364 * dayMs);
    }
    expect((await stat(inside('certs'))).mode & 0o777).toBe(0o700);
    for (const key of ['ca.key', 'node.key', 'root.key']) {
      expect((await stat(inside('certs', key))).mode & 0o777).toBe(0o600);
    }
    await expect(stat(inside('db2', 'ca.key'))).rejects.toThrow('ENOENT');
  });

  test.runIf(process.getuid?.() === 0)('leaves a key that root renews with its owner', async () => {
    await cert('certs', 'init');
    await cert('certs', 'node', '--host', 'db1');
    await chown(inside('certs', 'node.key'), 61_234, 61_235);
    expect(await cert('certs', 'node', '--renew')).toBe(exitCode.ok);
    expect(await stat(inside('certs', 'node.key'))).toMatchObject({ uid: 61_234, gid: 61_235 });
  });

  test('lets one of two commands make the authority', async () => {
    const codes = await Promise.all([cert('certs', 'init'), cert('certs', 'init')]);
    expect(codes.sort()).toEqual([exitCode.ok, exitCode.usage]);
    await read('certs', 'root');
  });

  test('puts nothing in the place of what is there, unless told', async () => {
    await cert('certs', 'init');
    await cert('certs', 'node', '--host', 'db1');
    const before = await read('certs', 'node');
    expect(await cert('certs', 'init')).toBe(exitCode.usage);
    expect(await cert('certs', 'client')).toBe(exitCode.usage);
    expect(await cert('certs', 'node', '--host', 'db2')).toBe(exitCode.usage);
    expect(bench.terminal.errors).toContain('node.crt is there, for db1');
    expect(await read('certs', 'node')).toEqual(before);
    expect(await cert('certs', 'node', '--renew')).toBe(exitCode.ok);
    expect(await cert('certs', 'client', '--renew')).toBe(exitCode.ok);
    expect((await read('certs', 'node')).certificate).not.toEqual(before.certificate);
    await cert('certs', 'node');
    expect(bench.terminal.errors).toContain('node.crt is there, for db1');
  });

  test('renews a certificate that is for loopback alone', async () => {
    await cert('certs', 'init');
    await cert('certs', 'node', '--host', 'localhost');
    expect(await cert('certs', 'node', '--renew')).toBe(exitCode.ok);
  });

  test('adds an authority without making the former certificates worthless', async () => {
    await cert('certs', 'init');
    await cert('certs', 'node', '--host', 'db1');
    expect(await cert('certs', 'init', '--renew')).toBe(exitCode.ok);
    expect(bench.terminal.output).toContain('for each node: flotilla cert node --renew');
    await read('certs', 'node');
    await read('certs', 'root');
    await cert('certs', 'node', '--renew');
    await read('certs', 'node');
  });

  test.each([['db1:7410'], ['a b'], ['db1,'], ['https://db1'], ['x, URI:flotilla:node']])(
    'takes %j for no host',
    async (host) => {
      await cert('certs', 'init');
      expect(await cert('certs', 'node', '--host', host)).toBe(exitCode.usage);
    },
  );

  test('says what is missing', async () => {
    expect(await cert('certs', 'node', '--host', 'db1')).toBe(exitCode.usage);
    expect(bench.terminal.errors).toContain('no authority in');
    await cert('certs', 'init');
    expect(await cert('certs', 'node')).toBe(exitCode.usage);
    expect(bench.terminal.errors).toContain('--host');
  });
});

describe('a set of certificates that cannot be used is refused with what to do', () => {
  beforeEach(async () => {
    await cert('certs', 'init');
    await cert('certs', 'node', '--host', 'db1', '--days', '10');
    await cert('other', 'init');
    await cert('other', 'node', '--host', 'db1');
  });

  const take = (file: string): Promise<void> => cp(inside('other', file), inside('certs', file));

  test('when a part is missing', async () => {
    await expect(read('nowhere', 'node')).rejects.toThrow(/there is no .*ca.crt: `flotilla cert init` makes/);
    await rm(inside('certs', 'node.crt'));
    await expect(read('certs', 'node')).rejects.toThrow(/there is no .*node.crt: `flotilla cert node --host/);
  });

  test('when parts do not belong together', async () => {
    await take('node.key');
    await expect(read('certs', 'node')).rejects.toThrow(/does not belong to node.key/);
    await take('node.crt');
    await expect(read('certs', 'node')).rejects.toThrow(/not signed by the authority in ca.crt/);
  });

  test('when it has expired, is not valid yet, is somebody else’s or no certificate', async () => {
    await expect(read('certs', 'node', 11)).rejects.toThrow(/expired on .*: `flotilla cert node/);
    await expect(read('certs', 'node', -1)).rejects.toThrow(/valid from .*clock/);
    await cp(inside('certs', 'root.crt'), inside('certs', 'node.crt'));
    await cp(inside('certs', 'root.key'), inside('certs', 'node.key'));
    await expect(read('certs', 'node')).rejects.toThrow(/is not the certificate of node/);
    await writeFile(inside('certs', 'node.crt'), 'x');
    await expect(read('certs', 'node')).rejects.toThrow(/not a certificate in PEM form/);
  });
});
