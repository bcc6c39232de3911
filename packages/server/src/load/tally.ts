import type { flotillapb } from '@flotilla/protocol';

/** The sums of some calls. */
export class Tally implements flotillapb.LoadTally {
  reads = 0;
  writes = 0;
  refused = 0;
  bytesIn = 0;
  bytesOut = 0;
  timeMs = 0;
  examinedRows = 0;
  cachedRows = 0;

  /** The calls that were asked for, whether served or not. */
  get asked(): number {
    return this.reads + this.writes + this.refused;
  }

  add(other: flotillapb.LoadTally): void {
    this.reads += other.reads;
    this.writes += other.writes;
    this.refused += other.refused;
    this.bytesIn += other.bytesIn;
    this.bytesOut += other.bytesOut;
    this.timeMs += other.timeMs;
    this.examinedRows += other.examinedRows;
    this.cachedRows += other.cachedRows;
  }
}
