import { KeySpace, rawKeyPrefix } from '@flotilla/client';
import { transactionalKeyPrefix } from '@flotilla/region';
import { userKeyOf } from '@flotilla/transaction';

/** A range of the cluster's keys. */
export interface ClusterRange {
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
}

const userKeys = new KeySpace(rawKeyPrefix);
const transactionalKeys = new KeySpace(transactionalKeyPrefix);
const maxCharacters = 48;
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** A short, readable label for a range of the cluster: its user keys, or the name of the other data that it holds. */
export function labelOfRange(range: ClusterRange): string {
  if (Buffer.from(range.startKey).toString('latin1') === 'm') return 'coordination';
  const parts: string[] = [];
  const users = userKeys.outerRange(range);
  if (users !== undefined) parts.push(spanOf(users, 'all keys'));
  if (transactionalKeys.outerRange(range) !== undefined) {
    const startKey = userKeyOf(range.startKey) ?? noKey;
    const endKey = userKeyOf(range.endKey) ?? noKey;
    if (users === undefined || startKey.length + endKey.length > 0) {
      parts.push(`transactions: ${spanOf({ startKey, endKey }, 'all keys')}`);
    }
  }
  return parts.join('; ') || 'no keys of users';
}

/** A key as text, shortened; bytes that are no text as hexadecimal digits. */
export function labelOfKey(key: Uint8Array): string {
  const text = textOf(key);
  return text.length > maxCharacters ? `${text.slice(0, maxCharacters - 1)}…` : text;
}

const noKey = new Uint8Array(0);

function spanOf({ startKey, endKey }: ClusterRange, whole: string): string {
  if (startKey.length === 0 && endKey.length === 0) return whole;
  if (startKey.length === 0) return `up to ${labelOfKey(endKey)}`;
  return endKey.length === 0 ? `from ${labelOfKey(startKey)}` : `${labelOfKey(startKey)} – ${labelOfKey(endKey)}`;
}

function textOf(key: Uint8Array): string {
  // Most keys are plain, and there are many.
  if (key.every((byte) => byte >= 0x20 && byte < 0x7f)) return Buffer.from(key).toString('latin1');
  try {
    const text = decoder.decode(key);
    if (!/[\p{Cc}\p{Cf}\p{Co}\p{Cn}]/u.test(text)) return text;
  } catch {
    // No text.
  }
  return `0x${Buffer.from(key).toString('hex')}`;
}
