import { type ArchiveAccess, BackupError, MemoryTarget, type TargetCall } from '@flotilla/archive';
import { type Random, type Timers, untilAborted } from '@flotilla/runtime';

/** One archive that several machines use, with the faults of a bucket or a mount. */
export class SharedTarget {
  readonly #target = new MemoryTarget();
  readonly access: ArchiveAccess = { target: this.#target, inlineBytes: Number.POSITIVE_INFINITY };
  isDown = false;
  refusesRemovals = false;
  /** The most files that the target takes. */
  quota: number = Number.POSITIVE_INFINITY;
  #hidden: Map<string, Uint8Array> | undefined;

  constructor(timers: Timers, random: Random) {
    const serve = async <Result>({ kind }: TargetCall, effect: () => Result): Promise<Result> => {
      await timers.sleep(random.integer(1, 20));
      if (this.isDown) throw this.#target.outage();
      if (kind === 'remove' && this.refusesRemovals) throw new BackupError('archiveDenied', 'no removal is allowed');
      if (kind === 'create' && this.files.size >= this.quota)
        throw new BackupError('archiveDenied', 'the bucket is full');
      const result = effect();
      await timers.sleep(random.integer(1, 20));
      return result;
    };
    this.#target.around = (call, effect) => untilAborted(serve(call, effect), call.signal);
  }

  get url(): string {
    return this.#target.url;
  }

  get files(): Map<string, Uint8Array> {
    return this.#target.files;
  }

  /** Makes the place look empty, as a mount point without its mount does. */
  unmount(): void {
    this.#hidden = new Map(this.files);
    this.files.clear();
  }

  /** Brings the files back. Returns how many were written beneath the mount meanwhile. */
  mount(): number {
    const strays = this.files.size;
    this.files.clear();
    for (const [name, bytes] of this.#hidden ?? []) this.files.set(name, bytes);
    return strays;
  }
}
