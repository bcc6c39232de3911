import type { KeyPatch } from '@flotilla/txn-client/internal';
import { applyPatch, type Patch, type PatchRefusal, patchStored, type SentPatch } from '@flotilla/txn-format/internal';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import { refusalError } from '../entries/increment-bounds.ts';
import { type ExpiryOptions, expiryOfWrite, type WriteExpiry, withExpiry } from '../entries/write-expiry.ts';
import { copyOf } from '../values/value-parts.ts';
import { checkedPatch } from './checked-patch.ts';

/** Checks and copies the arguments of `patch`. @throws {TransactionError} with code `invalidArgument`. */
export function entryPatch<Value, Key>(
  shape: CollectionShape<Value, Key>,
  key: Uint8Array,
  given: unknown,
  options: ExpiryOptions | undefined,
): KeyPatch {
  if (shape.patchedBy === undefined)
    throw invalid('patch: values of text or bytes have no fields; increment adds to a number in them');
  const patch = checkedPatch(given);
  const expiry = expiryOfWrite('increment', options);
  const errorOf = (refusal: PatchRefusal) => refusalError('patch', shape.describe(key), refusal);
  if (shape.patchedBy === 'client') return { encoded: undefined, apply: applying(shape, key, patch, expiry), errorOf };
  checkBigints(shape, patch);
  const { initial, remove, set, sums } = patch;
  const sent: SentPatch = { amounts: sums, set, remove, initial, ...(!expiry.keeps && { replacesExpiry: true }) };
  const encoded = withExpiry(shape.uncheckedContent(sent), expiry);
  const apply: KeyPatch['apply'] = (present, checksBounds) => {
    const { refusal, value } = patchStored(present, encoded, checksBounds);
    if (refusal !== undefined) throw errorOf(refusal);
    return value;
  };
  return { encoded, apply, errorOf };
}

/** Refuses a bigint that the collection's format lacks, by the place that it has in the caller's patch. */
function checkBigints<Value, Key>(shape: CollectionShape<Value, Key>, { sums }: Patch): void {
  for (const { by, max, min, path } of sums) {
    const part = typeof by === 'bigint' ? 'increment' : typeof min === 'bigint' ? 'min' : 'max';
    if (part === 'max' && typeof max !== 'bigint') continue;
    try {
      shape.uncheckedContent(0n);
      return;
    } catch {
      const place = path === '' ? part : `${part}: ${shown(path)}`;
      throw invalid(`${place}: a bigint cannot be stored as JSON; open the collection with values: 'structured'`);
    }
  }
}

/** Applies a patch to the decoded value, and has the collection check and encode the result. */
function applying<Value, Key>(
  shape: CollectionShape<Value, Key>,
  key: Uint8Array,
  given: Patch,
  expiry: WriteExpiry,
): KeyPatch['apply'] {
  const patch = copyOf(given);
  return async (present, checksBounds) => {
    const patched = (before: unknown): unknown => {
      const { refusal, value } = applyPatch(before, copyOf(patch) as Patch, checksBounds);
      if (refusal !== undefined) throw refusalError('patch', shape.describe(key), refusal);
      return value;
    };
    const value = patched(present && shape.decode(key, present));
    const content = await shape.revisedContent(value, { call: 'patch', key, stored: present, repeat: patched });
    return withExpiry(content, expiry, present);
  };
}
