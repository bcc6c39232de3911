import { compareKeys, prefixEnd, transactionalKeyPrefix } from '@flotilla/region';
import { hasEnd } from '../byte-order.ts';
import { dataKey, storedFamilies } from '../key-layout.ts';
import type { KeyRange } from '../key-range.ts';

/** Bytes of a key that a message shows. */
const shownBytes = 48;

interface Kind {
  readonly name: string;
  readonly prefix: Uint8Array;
  /** Whether the bytes behind the prefix are a key as its user wrote it. */
  readonly showsKeys: boolean;
}

/** The letters are those that clients put before the keys of their users. */
const kinds: readonly Kind[] = [
  { name: "the store's own records", prefix: Uint8Array.of(0x01), showsKeys: false },
  { name: 'keys of coordination', prefix: dataKey('default', Buffer.from('m')), showsKeys: false },
  { name: 'raw keys', prefix: dataKey('default', Buffer.from('r')), showsKeys: true },
  ...storedFamilies.map((family) => ({
    name: 'keys of transactions',
    prefix: dataKey(family, Buffer.from(transactionalKeyPrefix)),
    showsKeys: false,
  })),
];

/** A range of a store's database in its users' terms, such as `raw keys from "a" to "f"`. */
export function describeKeyRange(range: KeyRange): string {
  const parts = kinds.flatMap((kind) => describePart(range, kind) ?? []);
  if (parts.length > 0) return [...new Set(parts)].join(', ');
  return `those from ${quote(range.start)} to ${hasEnd(range.end) ? quote(range.end) : 'the end'}`;
}

function describePart({ start, end }: KeyRange, { name, prefix, showsKeys }: Kind): string | undefined {
  const limit = prefixEnd(prefix);
  if (compareKeys(start, limit) >= 0 || (hasEnd(end) && compareKeys(end, prefix) <= 0)) return undefined;
  if (!showsKeys) return name;
  const from = compareKeys(start, prefix) > 0 ? quote(start.subarray(prefix.length)) : 'the first';
  if (!hasEnd(end) || compareKeys(end, limit) >= 0) return `${name} from ${from} to the last`;
  // A range that includes a key ends at that key with a zero byte appended.
  return `${name} from ${from} to ${quote(end.subarray(prefix.length, end.at(-1) === 0 ? -1 : undefined))}`;
}

/** Printable ASCII as it is, and every other byte as `\xNN`, so that a key cannot control a terminal. */
function quote(key: Uint8Array): string {
  const text = Buffer.from(key.subarray(0, shownBytes))
    .toString('latin1')
    .replace(/[^ !#-[\]-~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `"${text}${key.length > shownBytes ? '…' : ''}"`;
}
