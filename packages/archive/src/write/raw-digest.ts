import { crc32 } from 'node:zlib';
import { type Pair, type RawClient, rawKeyPrefix } from '@flotilla/client';
import { type KeyRange, prefixEnd } from '@flotilla/region';

const rawStart = Buffer.from(rawKeyPrefix);

/** The raw keys among the cluster's keys. */
export const rawRange: KeyRange = { startKey: rawStart, endKey: prefixEnd(rawStart) };

/** Raw keys have no versions, so only their content tells whether they have changed. The digest does not depend on their order. */
export class RawDigest {
  #count = 0;
  #sum = 0;

  /** Empty while there is no raw key. */
  get text(): string {
    return this.#count === 0 ? '' : `${this.#count}-${this.#sum}`;
  }

  /** Takes note of a record of the default family, if it is a raw key. */
  see({ key, value }: Pair): void {
    if (key[0] !== rawStart[0]) return;
    const ofKey = crc32(key, key.length);
    this.#count += 1;
    this.#sum = (this.#sum + (value.length === 0 ? ofKey : crc32(value, ofKey))) % 2 ** 48;
  }
}

/** The digest of a database's raw keys; `undefined` if they have more than `maxBytes`. `client` has no key prefix. */
export async function readRawDigest(
  client: RawClient,
  maxBytes: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const digest = new RawDigest();
  let bytes = 0;
  for await (const pairs of client.scanPages({ start: rawRange.startKey, end: rawRange.endKey }, { signal })) {
    for (const pair of pairs) {
      digest.see(pair);
      bytes += pair.key.length + pair.value.length;
    }
    if (bytes > maxBytes) return undefined;
  }
  return digest.text;
}

/** Whether a database has any raw key. */
export async function hasRawKeys(client: RawClient, signal: AbortSignal): Promise<boolean> {
  for await (const pairs of client.scanPages(
    { start: rawRange.startKey, end: rawRange.endKey, limit: 1 },
    { signal },
  )) {
    if (pairs.length > 0) return true;
  }
  return false;
}
