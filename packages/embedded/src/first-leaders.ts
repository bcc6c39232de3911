import { flotillapb } from '@flotilla/protocol';
import type { Timers } from '@flotilla/runtime';

/** On a slow or full disk the calls wait in the place of the opening, each within its own timeout. */
const mostLooks = 50;

/**
 * Waits briefly until a store that is alone leads its regions. A call that came earlier would be refused, and would then pause for longer
 * than the elections take. A new database has a single region until that is split around the coordination machine.
 */
export async function awaitFirstLeaders(
  store: { status(): readonly flotillapb.RegionStatus[] },
  timers: Timers,
): Promise<void> {
  for (let look = 0; look < mostLooks; look += 1) {
    const regions = store.status();
    if (regions.length > 1 && regions.every(serves)) return;
    await timers.sleep(1);
  }
}

function serves({ appliedIndex, lastIndex, role }: flotillapb.RegionStatus): boolean {
  return role === flotillapb.RaftRole.Leader && appliedIndex === lastIndex;
}
