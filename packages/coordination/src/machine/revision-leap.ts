import { coordinationpb } from '@flotilla/protocol';
import type { MachineRecordPair } from './machine-restore.ts';
import { initialMinLeaseTtlSeconds } from './mvcc-store.ts';
import { parseRecordKey, stateKey } from './record-key.ts';

/** No cluster makes a thousand revisions in a millisecond for long. */
const revisionsPerMs = 1_000;
/** The leap of a history that is ahead of the clock already. Source: the value that etcd's documentation suggests for `--bump-revision`. */
const leastLeap = 1_000_000_000;

/**
 * Lets the machine of a restored or recovered cluster go on above every revision that the lost cluster can have reached. Fencing tokens are
 * revisions. The history below counts as compacted, so that every watch begins anew.
 *
 * The new revision follows from the time, and not from the records alone. So it also rises when the same backup is restored a second time.
 */
export class RevisionLeap {
  #state = coordinationpb.MachineRecord.create({ minLeaseTtl: BigInt(initialMinLeaseTtlSeconds) });
  #lastRevision = 0;

  /** Takes note of a record of the lost cluster's machine. */
  see({ key, value }: MachineRecordPair): void {
    const parsed = parseRecordKey(key);
    if (parsed?.type === 'revision') this.#lastRevision = Math.max(this.#lastRevision, parsed.revision);
    if (parsed?.type === 'state') this.#state = coordinationpb.MachineRecord.decode(value);
  }

  /** Whether the records are those of a restore that has not ended. */
  get isRestoring(): boolean {
    return this.#state.isRestoring;
  }

  /** The record that makes the leap. `timestampMs` is later than every timestamp of the lost cluster. */
  record(timestampMs: number): MachineRecordPair {
    const last = Math.max(this.#lastRevision, Number(this.#state.compactRevision));
    const byTime = timestampMs * revisionsPerMs;
    const compactRevision = BigInt(last < byTime ? byTime : last + leastLeap);
    return { key: stateKey, value: coordinationpb.MachineRecord.encode({ ...this.#state, compactRevision }) };
  }
}
