import { expect, test } from 'vitest';
import { shellWord } from '../src/shell-word.ts';

test.for([
  ['migrations:shop', 'migrations:shop'],
  ["ada's $HOME", "'ada'\\''s $HOME'"],
  ["a\u001b'\\", "$'a\\x1b\\x27\\x5c'"],
] as const)('%j stays one word of text', ([text, word]) => {
  expect(shellWord(text)).toBe(word);
});
