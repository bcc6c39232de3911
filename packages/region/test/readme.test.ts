import { readFileSync } from 'node:fs';
import { metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { learn, route } from './readme-example.ts';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

test('the README shows exactly the code that runs here', () => {
  const example = read('./readme-example.ts').replaceAll('@flotilla/', 'flotilla/');
  expect(read('../README.md')).toContain(`\`\`\`ts\n${example}\`\`\``);
});

test('it does what the README says', () => {
  const region = (id: number, version: number, startKey: string, endKey: string): metapb.Region =>
    metapb.Region.create({
      id,
      startKey: Buffer.from(startKey),
      endKey: Buffer.from(endKey),
      regionEpoch: { confVer: 1, version },
    });
  expect(learn(region(1, 2, 'a', 'm'))).toBe(true);
  expect(learn(region(1, 1, 'a', 'z'))).toBe(false);
  expect([route('b'), route('m')]).toEqual([1, undefined]);
});
