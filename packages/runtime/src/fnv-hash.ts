const offsetBasis = 0x811c9dc5 | 0;
const prime = 0x01000193;

/** FNV-1a with 32 bits, as a signed number. Its low bits mix poorly, so a table that goes by them folds the high ones in. */
export function fnv32(bytes: Uint8Array): number {
  let hash = offsetBasis;
  for (let at = 0; at < bytes.length; at += 1) hash = Math.imul(hash ^ (bytes[at] as number), prime);
  return hash;
}

/** The same over the UTF-16 units of a text from the position `from` on. `before` is the hash of what precedes them. */
export function fnv32OfText(text: string, from = 0, before = offsetBasis): number {
  let hash = before;
  for (let at = from; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), prime);
  return hash;
}
