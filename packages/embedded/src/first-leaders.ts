import { flotillapb } from '@flotilla/protocol';
import { poll, retryPolicies, type Timers } from '@flotilla/runtime';

/** On a slow or full disk the calls wait in the place of the opening, each within its own timeout. */
const mostLooks = 25;

/**
 * Waits briefly until a store that is alone leads its regions. A call that came earlier would be refused, and would then pause for longer
 * than the elections take. A new database has a single region until that is split around the coordination machine.
 */
export async function awaitFirstLeaders(
  store: { status(): readonly flotillapb.RegionStatus[] },
  timers: Timers,
): Promise<void> {
  await poll({ timers }, { policy: retryPolicies.inProcess }, (look) => {
    const regions = store.status();
    return look === mostLooks || (regions.length > 1 && regions.every(serves));
  });
}

function serves({ appliedIndex, lastIndex, role }: flotillapb.RegionStatus): boolean {
  return role === flotillapb.RaftRole.Leader && appliedIndex === lastIndex;
}
