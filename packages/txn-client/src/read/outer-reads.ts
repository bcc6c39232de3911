// The reads that a transaction's callback makes through the outer handle. Each has a snapshot of its own, which is not older than the
// transaction's. So if what it has read is unchanged from the transaction's snapshot to the commit, it has seen what the transaction would
// have, and the commit checks it like any other read.
//
// Invariant: an outer read never waits for the transaction, and never fails with it. It may be that of an unrelated caller.
import { keyOfText, keyText } from '@flotilla/region';
import type { ReadNotes } from '../table/key-table.ts';
import type { ScanMarks } from './scan-marks.ts';

/** Where one outer read, or one snapshot, notes what it reads. It has to be made before the read takes its timestamp. */
export interface OuterRead extends ReadNotes {
  readonly marks: ScanMarks | undefined;
}

/** The outer reads of one transaction. A read may keep this alive for long, so it lets go of the transaction's reads at the end. */
export class OuterReads {
  /** A key that was read too late for the check that has moved the transaction's snapshot, and too early for the check of the commit. */
  uncheckedKey: Uint8Array | undefined;
  readonly #marks: ScanMarks | undefined;
  #noted: ReadNotes | undefined;
  #moves = 0;

  constructor(noted: ReadNotes | undefined, marks: ScanMarks | undefined) {
    this.#noted = noted;
    this.#marks = marks;
  }

  begin(): OuterRead {
    const moves = this.#moves;
    const notedFor = (name: string): ReadNotes | undefined => {
      if (this.#noted !== undefined && moves !== this.#moves) this.uncheckedKey ??= keyOfText(name);
      return this.#noted;
    };
    return {
      marks: this.#marks,
      addKey: (name) => notedFor(name)?.addKey(name),
      addScan: (scan) => notedFor(keyText(scan.range.start))?.addScan(scan),
    };
  }

  /** Takes in that the transaction's snapshot has moved on, perhaps beyond those of the reads that have begun. */
  noteMove(): void {
    this.#moves += 1;
  }

  /** The callback has ended, so its writes depend on no further read. */
  end(): void {
    this.#noted = undefined;
  }
}
