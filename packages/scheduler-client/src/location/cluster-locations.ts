// In which zone and on which host the processes of a cluster run.
//
// A node says so with its labels. A store's record from an earlier release has none, and neither has a scheduler on its own. Such a
// process lies where the labelled nodes at the same name or IP address lie. If there are none, that name or IP address is its host.
import type { StoreLabel } from './store-labels.ts';

/** The labels that say where a node is, the outermost first. */
export const locationLevels = ['zone', 'host'] as const;

/** A kind of location whose nodes can fail together. */
export type LocationLevel = (typeof locationLevels)[number];

/** A store or a member of the scheduler. */
export interface LocatedProcess {
  /** As host:port. */
  readonly address: string;
  readonly labels?: readonly StoreLabel[] | undefined;
}

/** The locations of one level, such as the hosts of a cluster. Names are in lower case. */
export class ClusterLocations {
  readonly #level: LocationLevel;
  /** The locations that the stores at a name or IP address are labelled with. */
  readonly #byMachine = new Map<string, Set<string>>();

  constructor(level: LocationLevel, stores: readonly LocatedProcess[]) {
    this.#level = level;
    for (const store of stores) {
      const location = this.#labelOf(store);
      if (location === undefined) continue;
      const machine = machineOf(store.address);
      this.#byMachine.set(machine, (this.#byMachine.get(machine) ?? new Set<string>()).add(location));
    }
  }

  /** Where a process lies; `undefined` if nothing tells, or if the stores at its address disagree. */
  of(process: LocatedProcess): string | undefined {
    const own = this.#labelOf(process);
    // A store whose address another one has taken may have been anywhere.
    if (own !== undefined || process.address === '') return own;
    const machine = machineOf(process.address);
    const ofNeighbours = this.#byMachine.get(machine);
    if (ofNeighbours === undefined) return this.#level === 'host' ? machine : undefined;
    return ofNeighbours.size === 1 ? [...ofNeighbours][0] : undefined;
  }

  #labelOf({ labels = [] }: LocatedProcess): string | undefined {
    return labels.find(({ key }) => key.toLowerCase() === this.#level)?.value.toLowerCase();
  }
}

/** An address without its port. All loopback addresses are one machine. */
function machineOf(address: string): string {
  const name = address.replace(/:\d+$/, '').toLowerCase();
  return /^(127(\.\d+){3}|\[::1\])$/.test(name) ? 'localhost' : name;
}
