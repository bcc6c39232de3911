import { assert, type Milliseconds } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';

const leastMs = 10_000;
const mostMs = 31_536_000_000;

/** The option of `open` for reads of the past. */
export interface LifetimeOption {
  /**
   * How long old versions can be read by `snapshot({ at })`, from ten seconds to a year. The database remembers it, so it also holds for
   * processes that leave the option out. A database that was never given one keeps versions for ten minutes.
   */
  readonly versionLifetimeMs?: Milliseconds | undefined;
}

/** @throws {TypeError} */
export function checkLifetime({ versionLifetimeMs: given }: LifetimeOption): void {
  if (given === undefined || (typeof given === 'number' && given >= leastMs && given <= mostMs)) return;
  const got = typeof given === 'number' ? given : typeof given;
  throw new TypeError(`versionLifetimeMs must be a number from ${leastMs} to ${mostMs}; got ${got}`);
}

/** Makes the option the scheduler's setting. `close` is called if that fails. */
export async function applyLifetime(
  { versionLifetimeMs }: LifetimeOption,
  scheduler: SchedulerClient,
  close: () => Promise<void>,
): Promise<void> {
  if (versionLifetimeMs === undefined) return;
  try {
    assert(scheduler.changeVersionLifetime !== undefined, "Flotilla's own clients of the scheduler have the call");
    if ((await scheduler.getVersionLifetime?.()) === versionLifetimeMs) return;
    await scheduler.changeVersionLifetime(versionLifetimeMs);
  } catch (error) {
    await close();
    throw error;
  }
}
