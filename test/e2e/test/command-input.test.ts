import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify, stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CommandCluster } from '../src/command-cluster.ts';
import { programs } from '../src/programs.ts';
import { TerminalProcess } from '../src/terminal-process.ts';

// What people give to the command, and what it shows them: bytes of the command line, files, pipes, and a real terminal.

let cluster: CommandCluster;
let directory: string;
beforeAll(async () => {
  cluster = await CommandCluster.start(1);
  directory = await mkdtemp(join(tmpdir(), 'flotilla-input-'));
}, 120_000);
afterAll(async () => {
  await cluster?.close();
  await rm(directory, { recursive: true, force: true });
});

/** Runs a line of the shell, in which `$F` is the command. */
async function shell(
  line: string,
): Promise<{ readonly code: number; readonly output: string; readonly errors: string }> {
  const env = {
    ...process.env,
    FLOTILLA_SCHEDULER: cluster.schedulerAddress,
    F: `${process.execPath} ${programs.flotilla}`,
    D: directory,
  };
  try {
    const { stdout, stderr } = await promisify(execFile)('bash', ['-c', line], { env, timeout: 30_000 });
    return { code: 0, output: stdout, errors: stderr };
  } catch (error) {
    const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
    return { code, output: stdout, errors: stderr };
  }
}

test.skipIf(process.platform === 'win32')(
  'an argument that is not UTF-8 is refused, and U+FFFD itself is not',
  async () => {
    const refused = await shell(`$F put $'caf\\xe9' 1`);
    expect(refused).toMatchObject({ code: 64, output: '' });
    expect(refused.errors).toContain('argument 2 is not valid UTF-8');
    expect(refused.errors).toContain('--hex');
    expect(await shell(`$F put $'caf\\xef\\xbf\\xbd' 2 && $F get $'caf\\xef\\xbf\\xbd'`)).toMatchObject({
      code: 0,
      output: '2',
    });
  },
);

test('a value that begins with - is told how to stand', async () => {
  const refused = await shell('$F put mood -fine-');
  expect(refused.code).toBe(64);
  expect(refused.errors).toContain('flotilla put -- mood -fine-');
  expect(await shell('$F put -- mood -fine- && $F get mood')).toMatchObject({ code: 0, output: '-fine-' });
});

test('a file in UTF-16 is loaded as the text that it holds, also behind another one', async () => {
  const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
  await writeFile(join(directory, 'fruit.tsv'), Buffer.concat([utf16('apple\tred\r\n'), utf16('plum\tblau, süß\r\n')]));
  expect(await shell('$F load "$D/fruit.tsv" --no-header && $F get apple && $F get plum')).toMatchObject({
    code: 0,
    output: 'redblau, süß',
  });
});

test.skipIf(process.platform === 'win32')(
  'a named pipe is read once',
  async () => {
    const loaded = await shell(
      `mkfifo "$D/pipe"; (printf 'one\\t1\\n'; sleep 0.5; printf 'two\\t2\\n') >"$D/pipe" & $F load "$D/pipe" && $F get one && $F get two`,
    );
    expect(loaded).toMatchObject({ code: 0, output: '12' });
    expect(await shell(`$F load <(printf 'three\\t3\\n') && $F get three`)).toMatchObject({ code: 0, output: '3' });
  },
  60_000,
);

test.skipIf(process.platform === 'win32')(
  'a terminal shows stored text and does not obey it; a pipe gets every byte',
  async () => {
    const value = '\u001b[2J\u202eevil\u0007\ttab\nline';
    await writeFile(join(directory, 'value'), value);
    await shell('$F put evil - <"$D/value"; $F config set evil - <"$D/value"');
    for (const command of ['get evil', 'config get evil', 'scan --prefix evil', 'scan --prefix evil --json']) {
      const environment = { FLOTILLA_SCHEDULER: cluster.schedulerAddress };
      const terminal = new TerminalProcess([programs.flotilla, ...command.split(' ')], { directory, environment });
      expect(await terminal.ended).toBe(0);
      const output = terminal.received;
      expect(output).toContain('evil');
      const shown = stripVTControlCharacters(output);
      for (const obeyed of ['\u0007', '\u001b', '\u202e']) expect(shown).not.toContain(obeyed);
      expect(output).not.toContain('\u001b[2J');
    }
    expect((await shell('$F get evil')).output).toBe(value);
  },
  60_000,
);

test('short commands load neither gRPC nor what encrypts, which would take most of their time', async () => {
  const probe = "process.on('exit', () => process.stderr.write('\\n' + process.moduleLoadList.join('\\n') + '\\n'));";
  await writeFile(join(directory, 'modules.cjs'), probe);
  // Any command may have to retry a call, as this one does.
  const retrying = 'get swift --scheduler 127.0.0.1:1 --timeout-ms 1000';
  const lines = ['--help', 'put swift 1', 'get swift', 'scan', 'delete swift', 'status', 'config list', retrying];
  for (const line of lines) {
    const { code, errors } = await shell(`${process.execPath} --require $D/modules.cjs ${programs.flotilla} ${line}`);
    const loaded = errors.split('\n').filter((name) => /^NativeModule (http2|crypto|tls|net)$/.test(name));
    expect([line, code, loaded]).toEqual([line, line === retrying ? 69 : 0, ['NativeModule net']]);
  }
});

test.each(['txn', 'put key -', 'config set key -', 'load -'])(
  'one Ctrl-C ends %s while it waits for input',
  async (line) => {
    // The command has its signal handlers by the time at which it reads.
    const probe = "process.stdin.on('newListener', (name) => name === 'readable' && process.stdout.write('reading'));";
    await writeFile(join(directory, 'reading.cjs'), probe);
    const args = ['--require', join(directory, 'reading.cjs'), programs.flotilla, ...line.split(' ')];
    const child = spawn(process.execPath, args, {
      env: { ...process.env, FLOTILLA_SCHEDULER: cluster.schedulerAddress },
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    child.kill('SIGINT');
    expect(await once(child, 'exit')).toEqual([130, null]);
  },
);

test('the shell runs the statements of a pipe in turn, however they were saved', async () => {
  const script = [
    "const days = db.collection('days', { values: 'structured' });",
    'for (const n of [1, 2]) {',
    "  await days.put('d' + n, { at: new Date(n) });",
    '}',
    'days.get(7)',
    'days.count({ where: { at: gt(new Date(1)) } })',
  ].join('\r\n');
  await writeFile(join(directory, 'script.js'), Buffer.from(`\ufeff${script}`, 'utf16le'));
  const ended = await shell('$F shell < $D/script.js');
  expect(ended).toMatchObject({ code: 73, output: expect.stringMatching(/(^|\n)1\n$/) });
  expect(ended.errors).toMatch(/^Uncaught:?\s.*key: must be a string/);
  expect(await shell(`echo 'if (true) {' | $F shell`)).toMatchObject({ code: 65 });
});

test.skipIf(process.platform === 'win32')('the shell on a terminal outlives an error, and ends at Ctrl-D', async () => {
  const line = [programs.flotilla, '--scheduler', cluster.schedulerAddress, 'shell'];
  const terminal = new TerminalProcess(line, { directory, environment: { NODE_REPL_HISTORY: '' } });
  onTestFinished(() => terminal.kill());
  await terminal.shown(/flotilla>/);
  terminal.type('db.collection(7)\r');
  await terminal.shown(/Uncaught/);
  terminal.type("setInterval(() => {}, 1000); db.collection('hits').increment('a', 41 + 1)\r");
  await terminal.shown(/^42$/m);
  terminal.type("var hits = db.collection('hits'); await hits.update('a', () => deleteEntry); await hits.has('a')\r");
  await terminal.shown(/^false$/m);
  terminal.type('\x04');
  expect(await terminal.ended).toBe(0);
});

test.skipIf(process.platform === 'win32').each([
  ['changes', 'db.changes([{ collection: c }], { initial: true })'],
  ['watch', 'c.watch({}, { initial: true })'],
  ['scan', 'c.scan()'],
])('Ctrl-C in the shell stops a loop over %s, and the rest of its statement', async (name, items) => {
  const line = [programs.flotilla, '--scheduler', cluster.schedulerAddress, 'shell'];
  const terminal = new TerminalProcess(line, { directory, environment: { NODE_REPL_HISTORY: '' } });
  onTestFinished(() => terminal.kill());
  await terminal.shown(/flotilla>/);
  terminal.type(`var c = db.collection('${name}'), log = [], gate = new EventTarget(); `);
  terminal.type("await c.put('a', 1); await c.put('b', 1); c.scan()\r");
  await terminal.shown(/for await \(const item of _\)/);
  const body = "log.push('item'); console.log(6 * 7); await events.once(gate, 'open')";
  terminal.type(`try { for await (const _item of ${items}) { ${body} } log.push('rest') } `);
  terminal.type("finally { console.log('log:' + log) }\r");
  await terminal.shown(/^42$/m);
  terminal.type('\x03');
  await terminal.shown(/interrupted/);
  terminal.type("void gate.dispatchEvent(new Event('open')); await c.put('c', 1)\r");
  await terminal.shown(/log:item|^42$.*42$/ms);
  expect(terminal.text).toMatch(/log:item$/m);
});
