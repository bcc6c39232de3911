import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CommanderError } from 'commander';
import { expect, test } from 'vitest';
import { readCommandLine } from '../src/command-line.ts';
import { echoProgram } from './readme-example.ts';

function read(args: readonly string[], program = echoProgram, environment: Readonly<Record<string, string>> = {}) {
  const said = { out: '', error: '' };
  const output = {
    version: '1.2.3',
    writeOut: (text: string) => {
      said.out += text;
    },
    writeError: (text: string) => {
      said.error += text;
    },
  };
  const answer = (): unknown => {
    try {
      return readCommandLine(program, args, environment, output);
    } catch (error) {
      return error;
    }
  };
  return { answer: answer(), ...said };
}

test('reads flags', () => {
  const { answer } = read(['--keep-ms', '5', '--print-config']);
  expect(answer).toEqual({ config: { listen: '127.0.0.1:7499', keepMs: 5 }, printConfig: true });
});

test('lists options with their defaults, under the headings they have', () => {
  const options = echoProgram.options.map((option) => ({ ...option, group: 'Echo' }));
  const { answer, out } = read(['--help'], { ...echoProgram, options, lastGroup: 'Other' });
  expect(answer).toBeInstanceOf(CommanderError);
  expect(out).toMatch(/Echo:\n +--listen <host:port> +gRPC \(default: 127\.0\.0\.1:7499\)\n +--keep-ms <ms>/);
  expect(out).toMatch(/Other:\n +--config <file>/);
  expect(out).toContain('Exit codes: 0 stopped');
});

test('lists options without headings in one list', () => {
  expect(read(['--help']).out).not.toMatch(/^(?!Options|Usage|Exit codes)\w[\w ]*:/m);
});

test('names the file that cannot be read', () => {
  const { answer } = read([], echoProgram, { FLOTILLA_ECHO_CONFIG: '/absent/echo.json' });
  expect(answer).toMatchObject({
    code: 'invalidOptions',
    lines: [expect.stringMatching(/^--config \/absent\/echo\.json: cannot be read: ENOENT/)],
  });
});

function readFile(content: string | Buffer): unknown {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'flotilla-config-'));
  const path = join(directory.path, 'echo.json');
  writeFileSync(path, content);
  return read(['--config', path]).answer;
}

test('reads a file with a byte order mark', () => {
  expect(readFile('\ufeff{ "keepMs": 5 }\r\n')).toMatchObject({ config: { keepMs: 5 } });
});

test.each([
  ['UTF-16', Buffer.from('\ufeff{"keepMs":5}', 'utf16le'), /echo\.json: not UTF-8.*save it as UTF-8/],
  ['UTF-16 without a mark', Buffer.from('{"keepMs":5}', 'utf16le'), /echo\.json: not UTF-8/],
  ['Latin-1', Buffer.from('{"listen":"café:1"}', 'latin1'), /echo\.json: not UTF-8/],
  ['a key that occurs twice', '{"keepMs":5,"keep\\u004ds" :6}', /^keepMs in .*echo\.json is given more than once/],
])('refuses a file with %s', (_, content, line) => {
  expect(readFile(content)).toMatchObject({ code: 'invalidOptions', lines: [expect.stringMatching(line)] });
});
