/**
 * Texts of header fields as HTTP/2 may compress them: RFC 7541, 5.2 and appendix B. Its Huffman code is canonical, so that the
 * lengths alone tell it. Here are those of all bytes in their order, as digits of base 36.
 */
const codeLengths =
  'dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca' +
  'd67777777777777777777777878djde6f56565666577666567655677777fbeds' +
  'kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn' +
  'qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrq';

/** The code of one byte. */
export interface HuffmanCode {
  readonly length: number;
  readonly bits: number;
}

/** By byte. */
export const codes: HuffmanCode[] = [];
/**
 * The code as a tree: at `2 * node + bit` is the next node, or, below zero, a byte less 256. The root is node 0. No branch leads
 * back to the root, so an entry of 0 means that no byte has a code that begins with these bits.
 */
const tree = new Int16Array(2 * 512);
let nodes = 1;

function plant(byte: number, { length, bits }: HuffmanCode): void {
  let node = 0;
  for (let position = length - 1; position > 0; position -= 1) {
    const branch = 2 * node + ((bits >> position) & 1);
    if (tree[branch] === 0) {
      tree[branch] = nodes;
      nodes += 1;
    }
    node = tree[branch] as number;
  }
  tree[2 * node + (bits & 1)] = byte - 256;
}

const lengths = [...codeLengths].map((digit) => Number.parseInt(digit, 36));
let nextBits = 0;
for (let length = 1; length <= 30; length += 1) {
  nextBits *= 2;
  for (const [byte, codeLength] of lengths.entries()) {
    if (codeLength !== length) continue;
    const code = { length, bits: nextBits };
    codes[byte] = code;
    plant(byte, code);
    nextBits += 1;
  }
}

/** The text, a character for each byte; `undefined` where the code is wrong or has no end. */
export function decodeHuffman(bytes: Uint8Array): string | undefined {
  let text = '';
  let node = 0;
  /** Bits since the last byte, and whether one of them was no 1: what is left over has to be fewer than eight ones. */
  let left = 0;
  let hasZero = false;
  for (const byte of bytes) {
    for (let position = 7; position >= 0; position -= 1) {
      const bit = (byte >> position) & 1;
      const next = tree[2 * node + bit] as number;
      if (next === 0) return undefined;
      if (next > 0) {
        node = next;
        left += 1;
        hasZero ||= bit === 0;
        continue;
      }
      text += String.fromCharCode(next + 256);
      node = 0;
      left = 0;
      hasZero = false;
    }
  }
  return left < 8 && !hasZero ? text : undefined;
}
