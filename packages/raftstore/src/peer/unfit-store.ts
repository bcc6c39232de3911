// A store with a sick disk, or one that is starved of CPU time, leads only where no other can.
import type { CpuHealth } from '../cpu/cpu-health.ts';
import type { DiskHealth } from '../disk/disk-health.ts';

interface Fitness {
  readonly cpuHealth: CpuHealth;
  readonly diskHealth: DiskHealth;
}

/** Whether this store should leave leading to others. */
export function isUnfitToLead({ cpuHealth, diskHealth }: Fitness): boolean {
  return diskHealth.isSick || cpuHealth.isStarved;
}

/** Whether another store has said so of itself. */
export function isUnfitAt({ cpuHealth, diskHealth }: Fitness, storeId: number | undefined): boolean {
  return storeId !== undefined && (diskHealth.isSickAt(storeId) || cpuHealth.isStarvedAt(storeId));
}
