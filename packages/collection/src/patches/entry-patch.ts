import { isPlainObject } from '@flotilla/runtime';
import type { KeyPatch, TransactionError } from '@flotilla/txn-client';
import { applyPatch, namesOf, type Patch, type PatchRefusal, patchStored, type SentPatch } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import { rethrowFor, throwAsRefusal } from '../entries/entry-change.ts';
import { placeOf, refusalError } from '../entries/increment-bounds.ts';
import { type ExpiryOptions, expiryOfWrite, type WriteExpiry, withExpiry } from '../entries/write-expiry.ts';
import { copyOf, partAt } from '../values/value-parts.ts';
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
  if (shape.patchedBy === 'client') return new CheckedPatch(shape, key, patch, expiry);
  checkDepths(shape, patch);
  checkBigints(shape, patch);
  const { initial = null, remove, set, sums } = patch;
  const sent: SentPatch = { amounts: sums, set, remove, initial, ...(!expiry.keeps && { replacesExpiry: true }) };
  return new EncodedPatch(shape, key, withExpiry(shape.uncheckedContent(sent), expiry));
}

/** What a patch needs of its collection. */
type Shape = Pick<
  CollectionShape<unknown, unknown>,
  'decode' | 'describe' | 'keyOf' | 'name' | 'revisedContent' | 'valueRules'
>;

abstract class EntryPatch {
  protected readonly shape: Shape;
  protected readonly key: Uint8Array;

  constructor(shape: Shape, key: Uint8Array) {
    this.shape = shape;
    this.key = key;
  }

  isLike(later: KeyPatch): boolean {
    if (!(later instanceof EntryPatch) || later.constructor !== this.constructor) return false;
    return this.shape.valueRules.every((rule, at) => rule === later.shape.valueRules[at]);
  }

  errorOf(refusal: PatchRefusal): TransactionError {
    return refusalError('patch', placeOf(this.shape, this.key), refusal);
  }
}

/** A patch that a leader can apply. The client applies it by the same function. */
class EncodedPatch extends EntryPatch implements KeyPatch {
  readonly encoded: Uint8Array;

  constructor(shape: Shape, key: Uint8Array, encoded: Uint8Array) {
    super(shape, key);
    this.encoded = encoded;
  }

  apply(present: Uint8Array | undefined, checksBounds: boolean, later: readonly EncodedPatch[] = []): Uint8Array {
    const others = later.map(({ encoded }) => encoded);
    const { refusal, value } = patchStored(present, this.encoded, checksBounds, others);
    if (refusal !== undefined) throw this.errorOf(refusal);
    return value;
  }
}

/** A patch that is applied to the decoded value, and whose result the collection checks and encodes. */
class CheckedPatch extends EntryPatch implements KeyPatch {
  readonly encoded = undefined;
  readonly #patch: unknown;
  readonly #expiry: WriteExpiry;

  constructor(shape: Shape, key: Uint8Array, patch: Patch, expiry: WriteExpiry) {
    super(shape, key);
    this.#patch = copyOf(patch);
    this.#expiry = expiry;
  }

  async apply(
    present: Uint8Array | undefined,
    checksBounds: boolean,
    later: readonly CheckedPatch[] = [],
  ): Promise<Uint8Array> {
    const { key, shape } = this;
    const all = [this, ...later];
    const patched = (before: unknown): unknown =>
      all.reduce((earlier, one) => {
        const { refusal, value } = applyPatch(earlier, copyOf(one.#patch) as Patch, checksBounds);
        if (refusal !== undefined) throw this.errorOf(refusal);
        return value;
      }, before);
    const value = patched(present && shape.decode(key, present));
    const checkOutput = (output: unknown): void => {
      for (const one of all) checkKept(one.#patch as Patch, value, output);
    };
    const content = await shape
      .revisedContent(value, { call: 'patch', key, stored: present, repeat: patched, checkOutput })
      .catch(throwAsRefusal)
      .catch((error: unknown) => rethrowFor(`patch of ${shape.describe(key)}`, error));
    return withExpiry(content, (all.findLast((one) => !one.#expiry.keeps) ?? this).#expiry, present);
  }
}

/** Refuses a patch that writes a field which the schema strips. */
function checkKept({ set = {}, sums }: Patch, given: unknown, output: unknown): void {
  for (const path of [...sums.map((sum) => sum.path), ...Object.keys(set)]) {
    const names = namesOf(path);
    // A later patch of the transaction may have removed the field.
    if (path === '' || partAt(given, names) === undefined) continue;
    for (const [at, name] of names.entries()) {
      const holder = partAt(output, names.slice(0, at));
      if (isPlainObject(holder) && !Object.hasOwn(holder, name))
        throw invalid(
          `the schema does not keep the field ${shown(path)}; correct the path, or add the field to the schema`,
        );
    }
  }
}

/** A field lies as much deeper in the value as its path is long. In the patch, whose own depth is checked, it lies two levels deep. */
function checkDepths<Value, Key>(shape: CollectionShape<Value, Key>, { set = {} }: Patch): void {
  for (const [path, field] of Object.entries(set)) {
    const names = typeof field === 'object' && field !== null ? namesOf(path) : [];
    if (names.length > 2) shape.uncheckedContent(names.reduceRight((inner, name) => ({ [name]: inner }), field));
  }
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
