import { BackupError } from '../backup-error.ts';
import type { ArchiveTarget, NamePage } from './archive-target.ts';

/** A call of a target, as a fault sees it. */
export interface TargetCall {
  readonly kind: 'create' | 'read' | 'list' | 'remove';
  readonly name: string;
  readonly signal: AbortSignal;
}

/** The simulated twin of the targets: files in memory. */
export class MemoryTarget implements ArchiveTarget {
  readonly url: string;
  readonly files: Map<string, Uint8Array> = new Map();
  /** Every call passes through this function, which may delay the call's effect or its answer, or lose either. */
  around = <Result>(_call: TargetCall, effect: () => Result): Promise<Result> => Promise.resolve(effect());
  namesPerPage = 1_000;

  constructor(url = 's3://memory/archive') {
    this.url = url;
  }

  /** The error of a call that has failed. */
  outage(): BackupError {
    return new BackupError('archiveUnavailable', `cannot reach the archive ${this.url}`);
  }

  async prepare(): Promise<void> {}

  create(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<boolean> {
    return this.around({ kind: 'create', name, signal }, () => {
      if (this.files.has(name)) return false;
      this.files.set(name, bytes);
      return true;
    });
  }

  read(name: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    return this.around({ kind: 'read', name, signal }, () => this.files.get(name));
  }

  list(folder: string, after: string, signal: AbortSignal): Promise<NamePage> {
    return this.around({ kind: 'list', name: folder, signal }, () => {
      const names = [...this.files.keys()].filter((name) => name.startsWith(folder) && name > after).sort();
      return { names: names.slice(0, this.namesPerPage), hasMore: names.length > this.namesPerPage };
    });
  }

  remove(name: string, signal: AbortSignal): Promise<void> {
    return this.around({ kind: 'remove', name, signal }, () => void this.files.delete(name));
  }
}
