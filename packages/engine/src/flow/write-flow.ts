/** How far LevelDB's compactions lag behind its writes. */
export interface CompactionDebt {
  /** Tables in level 0. LevelDB compacts them from 4 on, and stops all writes at 12. */
  readonly levelZeroTables: number;
  /** Estimated bytes that compactions have to read until level 0 has been emptied; 0 while no compaction is due. */
  readonly debtBytes: number;
  /** Estimated bytes that can be written before LevelDB stops all writes, unless level 0 is emptied first. */
  readonly roomBytes: number;
  /** Bytes that fill one write buffer, which then becomes one table of level 0. */
  readonly writeBufferBytes: number;
  /** Bytes that compactions have read since the database was opened. The count rises when a compaction ends. */
  readonly compactedBytes: number;
}

/** Decides how fast a database is written to. */
export interface FlowController {
  /** Receives each measurement. */
  measured(debt: CompactionDebt): void;
  /** Called after a bulk write of so many bytes. The write resolves only when this has, which slows its writer down. */
  payForBulkWrite(bytes: number): Promise<void>;
}

/** What flow control needs of a database. The engine only measures; it has no clock, and delays no write by itself. */
export interface WriteFlow {
  /** The last measurement; `undefined` before the first one. */
  readonly debt: CompactionDebt | undefined;
  /** Sets the database's one controller, or removes it. Nothing is measured without a controller. */
  control(controller: FlowController | undefined): void;
  /**
   * Takes a measurement if the debt may have changed. Writes cause measurements too, but compactions do not, so the controller calls
   * this periodically.
   */
  refresh(): void;
}

/** Bytes that an operation takes in a write buffer beside its key and value: sequence number, lengths and a node of the skip list. */
export const operationOverheadBytes = 32;
