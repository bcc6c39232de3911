import { existsSync, readdirSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';

/** Linux lists the threads of a process here. It gives each its own priority, which a new thread inherits. */
const threadsFolder = '/proc/self/task';

/** Gives this process the niceness `nice`, from 0 to 19, unless its priority is lower already. */
export function lowerPriority(nice: number): void {
  const ids = existsSync(threadsFolder) ? readdirSync(threadsFolder).map(Number) : [process.pid];
  for (const id of ids) {
    try {
      if (getPriority(id) < nice) setPriority(id, nice);
    } catch (error) {
      const hasThreadEnded = (error as { info?: { code?: string } }).info?.code === 'ESRCH';
      if (!hasThreadEnded) throw error;
    }
  }
}
