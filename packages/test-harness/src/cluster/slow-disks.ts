import type { MemoryDisk } from '@flotilla/engine';
import type { Timers } from '@flotilla/runtime';

/** How simulated disks are slowed down. */
export interface DiskDelay {
  /** The further time that each operation takes, or a function that draws it; infinite for a disk that hangs. */
  readonly ms: number | (() => number);
  /** `sync` unless given. */
  readonly of?: 'sync' | 'read' | undefined;
}

/** Delays the operations of disks until the returned function is called, which also ends the delays under way. */
export function slowDisks(disks: readonly MemoryDisk[], { ms, of = 'sync' }: DiskDelay, timers: Timers): () => void {
  const waiting = new Set<() => void>();
  const delay = (): Promise<void> =>
    new Promise((resolve) => {
      const delayMs = typeof ms === 'number' ? ms : ms();
      const end = (): void => {
        timer?.cancel();
        waiting.delete(end);
        resolve();
      };
      const timer = Number.isFinite(delayMs) ? timers.after(delayMs, end) : undefined;
      waiting.add(end);
    });
  const former = new Map(disks.map((disk) => [disk, disk.faults]));
  for (const [disk, faults] of former) {
    if (of === 'sync') disk.faults = { ...faults, sync: () => delay().then(() => faults.sync?.()) };
    else disk.faults = { ...faults, read: () => delay().then(faults.read) };
  }
  return () => {
    for (const [disk, faults] of former) disk.faults = faults;
    for (const end of [...waiting]) end();
  };
}
