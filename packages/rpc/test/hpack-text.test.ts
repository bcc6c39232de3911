import { expect, it } from 'vitest';
import { codes, decodeHuffman } from '../src/http2/hpack-text.ts';

/** The code of a text of which each character is a byte. */
function encodeHuffman(text: string): Uint8Array {
  const bytes: number[] = [];
  let byte = 0;
  let filled = 0;
  const push = ({ length, bits }: (typeof codes)[number]): void => {
    for (let position = length - 1; position >= 0; position -= 1) {
      byte = (byte << 1) | ((bits >> position) & 1);
      filled += 1;
      if (filled < 8) continue;
      bytes.push(byte);
      byte = 0;
      filled = 0;
    }
  };
  for (const character of text) push(codes[character.charCodeAt(0)]!);
  if (filled > 0) push({ length: 8 - filled, bits: 2 ** (8 - filled) - 1 });
  return Uint8Array.from(bytes);
}

it('codes texts as RFC 7541 has them in its examples', () => {
  const examples = {
    'www.example.com': 'f1e3c2e5f23a6ba0ab90f4ff',
    'no-cache': 'a8eb10649cbf',
    'Mon, 21 Oct 2013 20:13:21 GMT': 'd07abe941054d444a8200595040b8166e082a62d1bff',
    'https://www.example.com': '9d29ad171863c78f0b97c8e9ae82ae43d3',
  };
  for (const [text, code] of Object.entries(examples)) {
    expect(Buffer.from(encodeHuffman(text)).toString('hex')).toBe(code);
    expect(decodeHuffman(Buffer.from(code, 'hex'))).toBe(text);
  }
});

it('reads back every byte', () => {
  const text = String.fromCharCode(...Array(256).keys());
  expect(decodeHuffman(encodeHuffman(text))).toBe(text);
  expect(Buffer.from(encodeHuffman('\n')).toString('hex')).toBe('fffffff3');
});

it('reads no text where the code has no end', () => {
  expect(decodeHuffman(Buffer.from('ffffffff', 'hex'))).toBeUndefined();
});
