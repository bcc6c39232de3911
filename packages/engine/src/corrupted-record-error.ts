import { FlotillaError } from '@flotilla/runtime';

/** The kind of a record: an entry of a region's log, one of the region's states, or a record of the store itself. */
export type RecordKind = 'entry' | 'raftState' | 'applyState' | 'regionState' | 'storeIdent' | 'preparedRegion';

/** Where a damaged record is, and what is wrong with it. */
export interface RecordDamage {
  readonly kind: RecordKind;
  /** `undefined` for the store's own records. */
  readonly regionId: number | undefined;
  /** The entry's index; `undefined` for anything else. */
  readonly index: number | undefined;
  readonly expected: string;
  readonly found: string;
}

const names: Readonly<Record<RecordKind, string>> = {
  entry: 'log entry',
  raftState: 'raft state',
  applyState: 'apply state',
  regionState: 'region state',
  storeIdent: 'identity of the store',
  preparedRegion: 'region that a bootstrap proposes',
};

/**
 * A record is missing or is not what was written. Nothing of it is served. The store that meets it must not go on with that
 * region: what it acknowledged may be gone.
 */
export class CorruptedRecordError extends FlotillaError {
  readonly code = 'corruptedRecord';
  /** The database's directory; `undefined` in memory. */
  readonly path: string | undefined;
  readonly damage: RecordDamage;

  constructor(path: string | undefined, damage: RecordDamage, options?: ErrorOptions) {
    const { expected, found, index, kind, regionId } = damage;
    const place = index === undefined ? names[kind] : `${names[kind]} ${index}`;
    const owner = regionId === undefined ? '' : ` of region ${regionId}`;
    super(`corrupted record: ${place}${owner} in ${path ?? 'memory'}: expected ${expected}, found ${found}`, options);
    this.name = 'CorruptedRecordError';
    this.path = path;
    this.damage = damage;
  }
}
