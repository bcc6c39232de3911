/** FNV-1a with 32 bits, as a signed number. Its low bits mix poorly, so a table that goes by them folds the high ones in. */
export function fnv32(bytes: Uint8Array): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < bytes.length; at += 1) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return hash;
}
