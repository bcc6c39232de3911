import { storedFamilies } from '@flotilla/engine';
import type { raft_serverpb } from '@flotilla/protocol';
import { IncomingSnapshot, readAnnouncement } from './incoming-snapshot.ts';
import { SnapshotError } from './snapshot-error.ts';
import { familyFileName, metaFileName, parseSnapshotFileName, type SnapshotKey, snapshotName } from './snapshot-key.ts';
import type { SnapshotManagerOptions } from './snapshot-manager-options.ts';
import type { SnapshotReceiver } from './snapshot-receiver.ts';
import { SnapshotSender } from './snapshot-sender.ts';

/**
 * Manages a store's snapshots: counts transfers, and tracks which files are in use and which are no longer needed.
 *
 * Sending and receiving have limits of their own, so that two stores that send to each other cannot wait for each
 * other. Invariant: a file that is in use is never removed; one that is being applied stays in use until the region has
 * it all.
 */
export class SnapshotManager {
  readonly #options: SnapshotManagerOptions;
  readonly #inUse = new Map<string, number>();
  /** Received snapshots whose message the core may still take. */
  readonly #received = new Set<string>();
  readonly #sender: SnapshotSender;
  readonly #receives = new Set<IncomingSnapshot>();
  /** When the collection first found each snapshot unused, by the monotonic clock. */
  #idleSinceMs = new Map<string, number>();
  /** The snapshot that each region installs. A region installs one at a time, so no count can outlive its installation. */
  readonly #applying = new Map<number, SnapshotKey>();
  #isClosed = false;

  constructor(options: SnapshotManagerOptions) {
    this.#options = options;
    this.#sender = new SnapshotSender({
      ...options,
      hold: (key) => this.#hold(snapshotName(key)),
      letGo: (key) => this.#letGo(snapshotName(key)),
    });
  }

  get sending(): number {
    return this.#sender.sending;
  }

  /** Whether a snapshot for that peer is on its way, or will be tried again. */
  isSending(regionId: number, toPeerId: number): boolean {
    return this.#sender.isSending(regionId, toPeerId);
  }

  /** Whether a snapshot for that peer could not be sent, and waits for its next attempt. */
  isSendingPaused(regionId: number, toPeerId: number): boolean {
    return this.#sender.isPaused(regionId, toPeerId);
  }

  get receiving(): number {
    return this.#receives.size;
  }

  get applying(): number {
    return this.#applying.size;
  }

  /** Streams the files of a `MsgSnapshot` to its peer's store; `onSent` follows, always. */
  send(message: raft_serverpb.RaftMessage): void {
    void this.#sender.send(message);
  }

  /**
   * Begins to receive a snapshot.
   *
   * @throws {SnapshotError} with code `tooManySnapshots`, `malformedSnapshot` or `closed`.
   */
  receive(message: raft_serverpb.RaftMessage): SnapshotReceiver {
    const { config, directory, runtime, logger } = this.#options;
    if (this.#isClosed) throw new SnapshotError('closed', 'the store is closing');
    const announcement = readAnnouncement(message);
    if (!this.#options.disk.hasRoomForSnapshot(announcement.meta.cfFiles.reduce((sum, { size }) => sum + size, 0))) {
      throw new SnapshotError('diskFull', 'the disk has no room for a snapshot');
    }
    const name = snapshotName(announcement.key);
    if (this.#receives.size >= config.maxReceivingSnapshots || this.#inUse.has(name)) {
      throw new SnapshotError('tooManySnapshots', `${this.#receives.size} snapshots are being received`);
    }
    this.#hold(name);
    const timer = runtime.timers.after(config.snapshotTransferTimeoutMs, () => {
      logger.warn('a snapshot took too long to arrive', { snapshot: name });
      incoming.abort().catch((error: unknown) => logger.warn('a snapshot could not be dropped', { error }));
    });
    const incoming = new IncomingSnapshot({
      directory,
      announcement,
      onEnd: (isKept) => {
        timer.cancel();
        this.#receives.delete(incoming);
        this.#letGo(name);
        if (!isKept) return;
        this.#received.add(name);
        this.#options.onReceived(message);
      },
    });
    this.#receives.add(incoming);
    return incoming;
  }

  /** Whether the files of a received snapshot are here and whole. */
  isReceived(key: SnapshotKey): boolean {
    return this.#received.has(snapshotName(key));
  }

  /** Keeps the files of a snapshot while its data are put in place. */
  beginApply(key: SnapshotKey): void {
    this.#hold(snapshotName(key));
    this.endApply(key);
    this.#applying.set(key.regionId, key);
  }

  /** Ends a region's installation, if it has one, whether the data are in place or not: the files may go. */
  endApply({ regionId }: Pick<SnapshotKey, 'regionId'>): void {
    const key = this.#applying.get(regionId);
    if (key === undefined) return;
    this.#applying.delete(regionId);
    this.#letGo(snapshotName(key));
    this.#discard(key);
  }

  /** The message of a received snapshot was refused: its files may go. */
  release(message: raft_serverpb.RaftMessage): void {
    const metadata = message.message?.snapshot?.metadata;
    if (metadata === undefined) return;
    this.#discard({ direction: 'rev', regionId: message.regionId, term: metadata.term, index: metadata.index });
  }

  /** Snapshots on disk that nobody uses, by region. */
  async idleSnapshots(): Promise<Map<number, SnapshotKey[]>> {
    const { directory, runtime } = this.#options;
    const byRegion = new Map<number, SnapshotKey[]>();
    const idleSinceMs = new Map<string, number>();
    for (const { name } of await directory.list()) {
      const key = parseSnapshotFileName(name);
      if (key === undefined) continue;
      const snapshot = snapshotName(key);
      if (idleSinceMs.has(snapshot) || this.#inUse.has(snapshot)) continue;
      idleSinceMs.set(snapshot, this.#idleSinceMs.get(snapshot) ?? runtime.clock.monotonicMs());
      byRegion.set(key.regionId, [...(byRegion.get(key.regionId) ?? []), key]);
    }
    this.#idleSinceMs = idleSinceMs;
    return byRegion;
  }

  /**
   * The idle snapshots of a region that are no longer needed: its log, which begins after `truncatedIndex`, has passed them, or they
   * have been idle for long. The log of a region that nobody writes to passes nothing.
   */
  useless(keys: readonly SnapshotKey[], truncatedIndex: number, isGenerating: boolean): SnapshotKey[] {
    const { config, runtime } = this.#options;
    const nowMs = runtime.clock.monotonicMs();
    return keys.filter((key) => {
      const name = snapshotName(key);
      // The first files of a snapshot that is being generated wait for the others, however long those take.
      if (key.direction === 'gen' && isGenerating) this.#idleSinceMs.delete(name);
      if (nowMs - (this.#idleSinceMs.get(name) ?? nowMs) >= config.sentSnapshotMaxAgeMs) return true;
      return key.direction === 'rev'
        ? key.index <= truncatedIndex || !this.isReceived(key)
        : key.index < truncatedIndex;
    });
  }

  /** Removes snapshots unless somebody has begun to use them. */
  collect(keys: readonly SnapshotKey[]): void {
    for (const key of keys) this.#discard(key);
  }

  /**
   * Removes the half-written files that a region worker has left when it died. Returns false when that has to wait, because they
   * cannot be told from the files of a snapshot that is being received.
   */
  async removeUnfinished(): Promise<boolean> {
    const { directory, logger } = this.#options;
    if (this.#receives.size > 0) return false;
    try {
      await directory.removeUncommitted();
      return true;
    } catch (error) {
      logger.warn('unfinished snapshot files could not be removed', { error });
      return false;
    }
  }

  /** Gives up what is on its way. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#sender.close();
    await Promise.all([...this.#receives].map((incoming) => incoming.abort()));
  }

  #discard(key: SnapshotKey): void {
    const name = snapshotName(key);
    this.#received.delete(name);
    if (this.#inUse.has(name)) return;
    // Until it is gone: another of the same name that arrives meanwhile would lose files.
    this.#hold(name);
    void this.#remove(key).then(() => this.#letGo(name));
  }

  /** Removes the file list first: without it, the remaining files do not count as a snapshot. */
  async #remove(key: SnapshotKey): Promise<void> {
    const { directory, logger } = this.#options;
    try {
      await directory.remove(metaFileName(key));
      for (const family of storedFamilies) await directory.remove(familyFileName(key, family));
    } catch (error) {
      logger.warn('a snapshot could not be removed', { snapshot: snapshotName(key), error });
    }
  }

  #hold(name: string): void {
    this.#idleSinceMs.delete(name);
    this.#inUse.set(name, (this.#inUse.get(name) ?? 0) + 1);
  }

  #letGo(name: string): void {
    const users = (this.#inUse.get(name) ?? 0) - 1;
    if (users > 0) this.#inUse.set(name, users);
    else this.#inUse.delete(name);
  }
}
