// A patch on its way to a leader has the form of a value (`entry-value.ts`). The header has the expiry of a new entry. The content is a
// `SentPatch`, as JSON or as a structured value, and the result is stored in the same format.
//
// A mutation has all patches of its key, each behind its length in 4 bytes.
import { utf8TextFrom } from '@flotilla/runtime/internal';
import { contentStartOf, maxContentBytes, withContent } from '../entry-value.ts';
import { decodeStructured, isStructured, structuredContent } from '../structured-content.ts';
import { applyPatch, isPatchPath, type Patch, type Patched, refused, type Sum } from './patch.ts';

/** A patch as it is sent. */
export interface SentPatch extends Patch {
  /** Whether an entry that exists gets the expiry of the header too. */
  readonly replacesExpiry?: true | undefined;
}

const lengthBytes = 4;
const malformed = refused('the patch is malformed');

/** The value that a patch makes of a stored value, which is `undefined` for an absent entry. A time to live is yet to become an expiry. */
export function patchStored(live: Uint8Array | undefined, sent: Uint8Array, checksBounds = true): Patched<Uint8Array> {
  const isWide = isStructured(sent, contentStartOf(sent));
  const patch = decoded(sent)?.value;
  if (!isSentPatch(patch, isWide)) return malformed;
  if (live !== undefined && !isWide && isStructured(live, contentStartOf(live)))
    return refused("the stored value is no JSON; open the collection with values: 'structured'");
  const present = live && decoded(live);
  if (live !== undefined && present === undefined) return refused('the stored value is neither JSON nor structured');
  const outcome = applyPatch(present?.value, patch, checksBounds);
  if (outcome.refusal !== undefined) return outcome;
  let content: string | Uint8Array;
  try {
    content = isWide ? structuredContent(outcome.value) : JSON.stringify(outcome.value);
  } catch {
    return refused('the value is nested too deeply, or too large');
  }
  const value = withContent(live === undefined || patch.replacesExpiry ? sent : live, content);
  const bytes = value.length - contentStartOf(value);
  return bytes > maxContentBytes ? refused(`value: ${bytes} bytes, the limit is ${maxContentBytes}`) : { value };
}

/** The value of a mutation with these patches. */
export function packPatches(patches: readonly Uint8Array[]): Uint8Array {
  const packed = Buffer.allocUnsafe(patches.reduce((sum, { length }) => sum + lengthBytes + length, 0));
  let at = 0;
  for (const patch of patches) {
    packed.set(patch, packed.writeUInt32BE(patch.length, at));
    at += lengthBytes + patch.length;
  }
  return packed;
}

/** The inverse of `packPatches`. It gives at least one patch, and an empty one for bytes that are cut off, which `patchStored` refuses. */
export function* unpackPatches(packed: Uint8Array): Generator<Uint8Array> {
  const bytes = Buffer.from(packed.buffer, packed.byteOffset, packed.length);
  let at = 0;
  do {
    const from = at + lengthBytes;
    at = from > bytes.length ? from : from + bytes.readUInt32BE(at);
    yield bytes.subarray(from, at > bytes.length ? from : at);
  } while (at < bytes.length);
}

function decoded(stored: Uint8Array): { readonly value: unknown } | undefined {
  const from = contentStartOf(stored);
  try {
    if (isStructured(stored, from)) return { value: decodeStructured(stored.subarray(from)) };
    return { value: JSON.parse(utf8TextFrom(stored, from) ?? '') };
  } catch {
    return undefined;
  }
}

function isSentPatch(given: unknown, isWide: boolean): given is SentPatch {
  const { remove = [], set = {}, sums } = (given ?? {}) as Partial<SentPatch>;
  if (!Array.isArray(sums) || !Array.isArray(remove) || typeof set !== 'object' || set === null) return false;
  const isAmount = (one: unknown): boolean => Number.isFinite(one) || (isWide && typeof one === 'bigint');
  const isSum = (sum: Sum | null | undefined): boolean =>
    isAmount(sum?.by) &&
    [sum?.min, sum?.max].every((bound) => bound === undefined || isAmount(bound)) &&
    (sum?.path === '' ? sums.length === 1 : isPatchPath(sum?.path));
  return sums.every(isSum) && remove.every(isPatchPath) && Object.keys(set).every(isPatchPath);
}
