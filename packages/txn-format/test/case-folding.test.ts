import { createHash } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { foldCase } from '../src/indexes/case-folding.ts';
import { caseFoldings, combiningRanks, decompositions } from '../src/indexes/unicode-tables.ts';

test('the tables are those with which stored rows were computed', () => {
  const hash = createHash('sha256').update([decompositions, combiningRanks, caseFoldings].join()).digest('hex');
  expect(hash).toBe('076c077d15e9dfcedebe133f4ebcebace81b50d02e8bcc1eb2fe3cc50f163ad7');
});

test.for([
  ['Ada@Example.ORG', 'ada@example.org'],
  ['JOS\u00c9', 'jose\u0301'],
  ['Stra\u00dfe STRA\u1e9eE', 'strasse strasse'],
  ['\u039f\u0394\u039f\u03a3 \u03bf\u03c2', '\u03bf\u03b4\u03bf\u03c3 \u03bf\u03c3'],
  ['\u212a\u212b\ufb01', 'ka\u030afi'],
  ['\u0130I\u0131', 'i\u0307i\u0131'],
  ['\ud55c\uac00', '\u1112\u1161\u11ab\u1100\u1161'],
  ['Q\u0307\u0323 \u0391\u0345\u0301', 'q\u0323\u0307 \u03b1\u0301\u03b9'],
  // Unicode 16 has given these letters their case, so the first releases of Node 20 do not know it.
  ['\ua7cb\u{10d50}', '\u0264\u{10d70}'],
  ['\ud800\u{10ffff}\uff21', '\ud800\u{10ffff}\uff41'],
] as const)("%j is folded without Node's knowledge of Unicode", ([text, folded]) => {
  const normalize = vi.spyOn(String.prototype, 'normalize');
  onTestFinished(() => normalize.mockRestore());
  expect(foldCase(text)).toBe(folded);
  expect(normalize).not.toHaveBeenCalled();
});

test('each character of old scripts is folded like its other cases and forms, to a decomposed text', () => {
  // Later versions of Unicode may give a character a new partner, but these blocks have had theirs since Unicode 15.
  const blocks = [
    [0x20, 0x130],
    [0x132, 0x17f],
    [0x300, 0x6ff],
    [0x1e00, 0x1fff],
    [0xac00, 0xacff],
  ] as const;
  const wrong: string[] = [];
  for (const [first, last] of blocks) {
    for (let point = first; point <= last; point += 1) {
      const text = `\u1e68${String.fromCodePoint(point)}\u0316`.normalize('NFD');
      const folded = foldCase(`\u1e68${String.fromCodePoint(point)}\u0316`);
      const others = [text.normalize('NFC'), text.toUpperCase(), text.toLowerCase(), folded].map(foldCase);
      if (folded !== folded.normalize('NFD') || others.some((other) => other !== folded))
        wrong.push(point.toString(16));
    }
  }
  expect(wrong).toEqual([]);
});
