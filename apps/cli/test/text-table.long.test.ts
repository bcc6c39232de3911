import { PassThrough } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import * as fc from 'fast-check';
import stringWidth from 'string-width';
import { expect, test } from 'vitest';
import { processTerminal } from '../src/terminal.ts';
import { TextTable } from '../src/text-table.ts';
import { shortened } from '../src/text-width.ts';
import { MemoryTerminal } from './memory-terminal.ts';

test('a table of ten thousand regions comes in pages, each with its heading, and its columns stay in line', () => {
  const table = new TextTable(new MemoryTerminal(), ['region', 'keys', 'role']);
  const roles = ['leader', '\u001b[32mleader\u001b[39m', 'follower'];
  const names = ['', 'ship', 'größe', '船', 'a\nb'];
  for (let region = 1; region <= 10_000; region += 1) {
    table.push(String(region), `${names[region % 5]} – ∞`, roles[region % 3] as string);
  }
  const pages = [...table.pages()];
  const headed = pages.filter((page) => page.includes('│ region │ keys'));
  expect(headed).toHaveLength(50);
  expect(Math.max(...pages.map((page) => page.split('\n').length))).toBeLessThan(210);
  const lines = pages.join('').trimEnd().split('\n');
  expect(lines.filter((line) => /^│ \d/.test(line))).toHaveLength(10_000);
  const some = lines.filter((_line, position) => position % 37 === 0);
  expect(new Set(some.map((line) => stringWidth(stripVTControlCharacters(line))))).toEqual(new Set([lines[0]!.length]));
});

/** The process's own terminal, with its colours and its filter, over streams that keep what they are sent. */
function colourTerminal(columns: number) {
  const stream = Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY: true, columns });
  const terminal = processTerminal({ stdout: stream, stderr: stream, env: {} } as unknown as NodeJS.Process);
  const show = async (table: TextTable): Promise<string> => {
    await terminal.write(table.toString());
    return stream.read();
  };
  return { terminal, show };
}

test('on a colour terminal, styles take no room and stored control characters take the room of their replacement', async () => {
  const { terminal, show } = colourTerminal(80);
  const table = new TextTable(terminal, ['key', 'state']);
  table.push('\u001b[2J船', { text: 'up', style: 'green' });
  const shown = await show(table);
  expect(shown).toContain('\u001b[32mup\u001b[39m');
  expect(stripVTControlCharacters(shown).split('\n').slice(1, 4)).toEqual([
    '│ key    │ state │',
    '├────────┼───────┤',
    '│ \ufffd[2J船 │ up    │',
  ]);
});

test('a table that is too wide wraps its cells, then loses its box, then comes in parts', async () => {
  const at = async (columns: number): Promise<string[]> => {
    const { terminal, show } = colourTerminal(columns);
    const table = new TextTable(terminal, ['id', 'address', 'note']);
    table.push('1', '127.0.0.1:7410', 'the disk is nearly full');
    return stripVTControlCharacters(await show(table))
      .split('\n')
      .filter((line) => /\w/.test(line));
  };
  expect(await at(40)).toEqual([
    '│ id │ address        │ note           │',
    '│ 1  │ 127.0.0.1:7410 │ the disk is    │',
    '│    │                │ nearly full    │',
  ]);
  expect(await at(34)).toEqual([
    'id  address         note',
    '1   127.0.0.1:7410  the disk is',
    '                    nearly full',
  ]);
  expect(await at(32)).toEqual([
    '│ id │ address        │',
    '│ 1  │ 127.0.0.1:7410 │',
    '│ id │ note                    │',
    '│ 1  │ the disk is nearly full │',
  ]);
  // A terminal that does not know its width counts as 80 columns wide.
  expect(await at(0)).toContain('│ 1  │ 127.0.0.1:7410 │ the disk is nearly full │');
});

test('any table fits any terminal, and shows every character of its cells', async () => {
  const text = fc.string({
    unit: fc.constantFrom('a', '7', ' ', '–', '船', '🚢', 'e\u0301'),
    maxLength: 60,
    size: 'max',
  });
  const rows = fc.array(fc.array(text, { minLength: 4, maxLength: 4 }), { maxLength: 3 });
  const counted = (all: string) => ['a', '7', '–', '船', '🚢', 'e\u0301'].map((each) => all.split(each).length);
  await fc.assert(
    fc.property(rows, fc.integer({ min: 12, max: 120 }), async (cells, columns) => {
      const { terminal, show } = colourTerminal(columns);
      const table = new TextTable(terminal, ['#', 'A', 'B', 'C', 'D'], { freeText: ['D'] });
      for (const row of cells) table.push('#', ...row.map((cell) => ({ text: cell, style: 'red' as const })));
      const shown = stripVTControlCharacters(await show(table));
      expect(shown.split('\n').filter((line) => stringWidth(line) > columns)).toEqual([]);
      expect(counted(shown)).toEqual(counted(cells.flat().join('')));
    }),
    { seed: 1, numRuns: 100 },
  );
});

test('a text is shortened by its width, and never within a character', () => {
  expect(['abcde', 'abcdef', '船船船', 'abc🚢🚢', 'abce\u0301fg'].map((text) => shortened(text, 5))).toEqual([
    'abcde',
    'abcd…',
    '船船…',
    'abc…',
    'abce\u0301…',
  ]);
});
