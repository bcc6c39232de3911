import { EngineError } from '../engine-error.ts';
import type { KeyRange } from '../key-range.ts';
import { describeKeyRange } from './key-range-text.ts';

/** A part of a database that is not as it was written. */
export interface Damage {
  /** The path of the damaged file. It is the database's directory where the file is not known. */
  readonly file: string;
  /** What is wrong, as a clause: `the block at byte 4096 does not match its checksum`. */
  readonly reason: string;
  /** The keys that may be wrong, missing or out of date. `undefined` when that may be true of any key. */
  readonly range: KeyRange | undefined;
}

/** A sentence that names the file, the fault and the affected keys. */
export function describeDamage({ file, reason, range }: Damage): string {
  const keys = range === undefined ? 'any key may be affected' : `the affected keys are ${describeKeyRange(range)}`;
  return `${file} is damaged: ${reason}; ${keys}`;
}

/** A database, or the part of it that was asked for, is damaged. Its code is `engineCorrupted`. */
export class DamageError extends EngineError {
  override readonly path: string | undefined;
  /** Never empty. The message describes the first. */
  readonly damage: readonly Damage[];

  constructor(damage: readonly Damage[], path: string | undefined, options?: ErrorOptions) {
    const [first] = damage;
    const more = damage.length > 1 ? ` (and ${damage.length - 1} more damaged places)` : '';
    super('engineCorrupted', `${first ? describeDamage(first) : 'the database is damaged'}${more}`, undefined, options);
    this.path = path;
    this.damage = damage;
  }
}
