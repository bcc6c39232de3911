/** Receives one streamed snapshot; nothing of it is kept unless `finish` resolves. */
export interface SnapshotReceiver {
  write(chunk: Uint8Array): Promise<void>;
  /** Checks and keeps the files, then hands the message to the region. */
  finish(): Promise<void>;
  abort(): Promise<void>;
}
