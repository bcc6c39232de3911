import { readCommandLine } from '@flotilla/program';
import { expect, test } from 'vitest';
import { resolveStorageNodeConfig } from '../src/config.ts';
import { labelsOfNode } from '../src/node-labels.ts';
import { storageNodeProgram } from '../src/storage-node-program.ts';

test.each([
  [undefined, 'host=machine'],
  ['zone=north', 'zone=north,host=machine'],
  ['Host=db1,zone=north', 'Host=db1,zone=north'],
  ['zone=,host=', 'host=machine'],
])('a node with the option %s reports %s', (option, labels) => {
  expect(labelsOfNode(option, 'machine')).toBe(labels);
});

test.each(['', 'north', '=north', 'zone=north,', 'zone=a, host=b', 'zone=a=b', 'zone=\u001b[2J', 'zone=a,Zone=b'])(
  'the labels %j are refused',
  (label) => {
    expect(() => resolveStorageNodeConfig({ label })).toThrow(/expected (key=value|each key only once)/);
  },
);

test('a repeated flag adds labels', () => {
  const output = { version: '', writeOut() {}, writeError() {} };
  const { config } = readCommandLine(storageNodeProgram, ['--label', 'zone=a', '--label', 'host=b'], {}, output);
  expect(config.label).toBe('zone=a,host=b');
});
