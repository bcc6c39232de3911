// The file `SESSIONS` of a directory lists the leases that only a process which has the directory alone keeps alive. It is a row of
// slots of eight bytes, each a lease's id in big-endian order, or 0. A clean close removes it.
//
// Invariant: a listed lease belongs to this process or to a dead one. The file need not be complete, since a lease that it lacks ends with
// its ttl. So it is never synced, and a failed write is ignored. It is no part of a backup, whose leases may have living holders.
import { closeSync, constants, openSync, writeSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThere } from '@flotilla/runtime';

/** The name of the file in its directory. */
export const sessionFileName = 'SESSIONS';

const slotBytes = 8;

/** The list of one directory. The caller holds the directory's lock until `close`. */
export class SessionFile {
  /** The leases that earlier processes have left. Each stays listed until it is deleted. */
  readonly former: readonly bigint[];
  readonly #path: string;
  readonly #slotOf = new Map<bigint, number>();
  readonly #freeSlots: number[] = [];
  #slots: number;
  #descriptor: number | undefined;
  #isClosed = false;

  private constructor(path: string, content: Buffer) {
    this.#path = path;
    this.#slots = Math.floor(content.length / slotBytes);
    for (let slot = 0; slot < this.#slots; slot += 1) {
      const leaseId = content.readBigInt64BE(slot * slotBytes);
      if (leaseId > 0n) this.#slotOf.set(leaseId, slot);
      else this.#freeSlots.push(slot);
    }
    this.former = [...this.#slotOf.keys()];
  }

  static async open(directory: string): Promise<SessionFile> {
    const path = join(directory, sessionFileName);
    return new SessionFile(path, (await readIfThere(path).catch(() => undefined)) ?? Buffer.alloc(0));
  }

  /** Is called before the lease is asked for, so that a kill leaves no lease unlisted. Returns false if the id is listed already. */
  add(leaseId: bigint): boolean {
    if (this.#slotOf.has(leaseId)) return false;
    const slot = this.#freeSlots.pop() ?? this.#slots++;
    this.#slotOf.set(leaseId, slot);
    this.#write(slot, leaseId);
    return true;
  }

  /** Takes in that a lease is gone, or was never granted. */
  delete(leaseId: bigint): void {
    const slot = this.#slotOf.get(leaseId);
    if (slot === undefined) return;
    this.#slotOf.delete(leaseId);
    this.#freeSlots.push(slot);
    this.#write(slot, 0n);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    if (this.#slots > 0 && this.#slotOf.size === 0) await rm(this.#path, { force: true }).catch(() => {});
  }

  #write(slot: number, leaseId: bigint): void {
    if (this.#isClosed) return;
    const bytes = Buffer.allocUnsafe(slotBytes);
    bytes.writeBigInt64BE(BigInt.asIntN(64, leaseId));
    try {
      this.#descriptor ??= openSync(this.#path, constants.O_WRONLY | constants.O_CREAT, 0o600);
      writeSync(this.#descriptor, bytes, 0, slotBytes, slot * slotBytes);
    } catch {
      // On a full disk, for example, the lease is left to its ttl.
    }
  }
}

/** What has died with the earlier processes that had a directory alone, and will die with this one. */
export interface Predecessors {
  /** Whether such an earlier process has got this timestamp. */
  readonly isOfDeadProcess: (timestamp: bigint) => boolean;
  readonly sessions: Pick<SessionFile, 'add' | 'delete' | 'former'>;
}
