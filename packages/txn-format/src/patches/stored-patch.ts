// A patch on its way to a leader has the form of a value (`entry-value.ts`). The header has the expiry of a new entry. The content is a
// `SentPatch`, as JSON or as a structured value, and the result is stored in the same format.
//
// Release 0.9 lets a patch with amounts and without `initial` create an absent entry, and a patch of that form still does. So a patch that
// must create none has `initial: null`. A leader of 0.9 applies it to that `null` and refuses it, but for another reason than the absence.
//
// A mutation has all patches of its key, each behind its length in 4 bytes.
import { utf8TextFrom } from '@flotilla/runtime';
import { contentStartOf, maxContentBytes, withContent } from '../entry-value.ts';
import { decodeStructured, isStructured, structuredContent } from '../structured-content.ts';
import { reasonOfFailedDecoding } from '../values/content.ts';
import { isNumberText, isRounded, type NumberText, parseKeepingNumbers, roundingReason } from './number-text.ts';
import {
  applyPatch,
  isPatchPath,
  type Patch,
  type Patched,
  type PatchRefusal,
  refused,
  type Sum,
  zeroFor,
} from './patch.ts';

/** A patch as it is sent. */
export interface SentPatch extends Omit<Patch, 'sums'> {
  readonly amounts: Patch['sums'];
  /** `null` unless the patch creates an entry. */
  readonly initial: unknown;
  /** Whether an entry that exists gets the expiry of the header too. */
  readonly replacesExpiry?: true | undefined;
}

const lengthBytes = 4;
const malformed = refused('the patch is malformed');

type ReceivedPatch = Patch & Pick<SentPatch, 'replacesExpiry'>;

/** Whether a leader of 0.9 may have meant that the entry is absent. The client then applies the patch itself, to learn the cause. */
export function mayMeanAbsence(refusal: PatchRefusal | undefined): boolean {
  return refusal?.reason.startsWith("the key's value ") === true;
}

/**
 * The value that a patch, and `later` ones of its format, make of a stored value, which is `undefined` for an absent entry. A time to live is
 * yet to become an expiry.
 */
export function patchStored(
  live: Uint8Array | undefined,
  first: Uint8Array,
  checksBounds = true,
  later: readonly Uint8Array[] = [],
): Patched<Uint8Array> {
  const isWide = isStructured(first, contentStartOf(first));
  if (live !== undefined && !isWide && isStructured(live, contentStartOf(live)))
    return refused("the stored value is no JSON; open the collection with values: 'structured'");
  const present = live && decoded(live, parseKeepingNumbers);
  if (present?.refusal !== undefined) return present;
  let patched = present?.value;
  /** The value or the patch whose expiry the result has. */
  let header = live ?? first;
  for (const sent of [first, ...later]) {
    const patch = received(decoded(sent, JSON.parse).value);
    if (!isWellFormed(patch, isWide)) return malformed;
    const outcome = applyPatch(patched, patch, checksBounds);
    if (outcome.refusal !== undefined) return outcome;
    patched = outcome.value;
    if (patch.replacesExpiry) header = sent;
  }
  const wasJson = live !== undefined && !isStructured(live, contentStartOf(live));
  let content: string | Uint8Array;
  try {
    const rounded: NumberText[] = [];
    const result = isWide && wasJson ? withNumbers(patched, rounded) : patched;
    if (rounded[0] !== undefined) return refused(roundingReason(rounded[0]));
    content = isWide ? structuredContent(result) : JSON.stringify(result);
  } catch {
    return refused('the value is nested too deeply, or too large');
  }
  const value = withContent(header, content);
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

function decoded(stored: Uint8Array, parse: (text: string) => unknown): Patched<unknown> {
  const from = contentStartOf(stored);
  try {
    if (isStructured(stored, from)) return { value: decodeStructured(stored.subarray(from)) };
    return { value: parse(utf8TextFrom(stored, from) ?? '') };
  } catch (error) {
    return refused(reasonOfFailedDecoding(error, stored, from) ?? 'the stored value is neither JSON nor structured');
  }
}

/** Puts numbers in the place of their texts, in the value itself. Those that lose digits are added to `rounded`. */
function withNumbers(part: unknown, rounded: NumberText[]): unknown {
  if (isNumberText(part)) {
    if (isRounded(part)) rounded.push(part);
    return Number(part.rawJSON);
  }
  if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) return part;
  for (const [name, field] of Object.entries(part)) Reflect.set(part, name, withNumbers(field, rounded));
  return part;
}

function received(given: unknown): Partial<Record<keyof ReceivedPatch, unknown>> {
  const { amounts, initial, remove, replacesExpiry, set } = (given ?? {}) as Partial<SentPatch>;
  const createsEntry = initial === undefined && Array.isArray(amounts) && amounts.length > 0;
  return { sums: amounts, set, remove, initial: createsEntry ? zeroFor(amounts) : initial, replacesExpiry };
}

function isWellFormed(given: object, isWide: boolean): given is ReceivedPatch {
  const { remove = [], set = {}, sums } = given as Partial<Patch>;
  if (!Array.isArray(sums) || !Array.isArray(remove) || typeof set !== 'object' || set === null) return false;
  const isAmount = (one: unknown): boolean => Number.isFinite(one) || (isWide && typeof one === 'bigint');
  const isSum = (sum: Sum | null | undefined): boolean =>
    isAmount(sum?.by) &&
    [sum?.min, sum?.max].every((bound) => bound === undefined || isAmount(bound)) &&
    (sum?.path === '' ? sums.length === 1 : isPatchPath(sum?.path));
  return sums.every(isSum) && remove.every(isPatchPath) && Object.keys(set).every(isPatchPath);
}
