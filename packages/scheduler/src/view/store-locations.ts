// The labels of the stores, and the levels by which replicas and members are kept apart.
//
// The setting `locationLabels` names levels. Zones and hosts are levels without being named, wherever that makes a difference: there have to
// be enough of them to survive the loss of one, and some have to hold several stores. A cluster on one or two machines is thus balanced
// over all its nodes, and a cluster with one node on each machine pays nothing.
import { metapb } from '@flotilla/protocol';
import { ClusterLocations, type LocationLevel, labelsOfStore } from '@flotilla/scheduler-client';
import type { PlacementSettings } from '../settings/placement-settings.ts';
import type { StoreAttributes } from '../settings/store-attributes.ts';

/** A store's record with what an administrator has set. The scheduler replaces either object when it changes. */
export interface DescribedStore {
  readonly store: metapb.Store;
  readonly attributes: StoreAttributes;
}

/** How the stores in service are spread over the locations of a level. */
interface Spread {
  readonly locations: number;
  readonly isAnyShared: boolean;
}

/** With fewer locations, one of them has a majority of each group. */
const enoughLocations = 3;

const noLabels: ReadonlyMap<string, string> = new Map();

/** Where the stores are. It is computed once for each change of a store, since every report of a region needs it. */
export class StoreLocations {
  readonly #described: readonly DescribedStore[];
  readonly #settings: PlacementSettings;
  readonly #labels = new Map<number, Map<string, string>>();
  /** The settings, with all levels that are in force as `locationLabels`. */
  readonly settings: PlacementSettings;

  constructor(described: readonly DescribedStore[], settings: PlacementSettings) {
    this.#described = described;
    this.#settings = settings;
    for (const { attributes, store } of described) {
      const set = Object.entries(attributes.labels).map(([key, value]) => ({ key, value }));
      const labels = labelsOfStore(store, set).map(
        ({ key, value }) => [key.toLowerCase(), value.toLowerCase()] as const,
      );
      this.#labels.set(store.id, new Map(labels));
    }
    const levels = [...settings.locationLabels];
    const isNamed = (level: LocationLevel): boolean => levels.some((name) => name.toLowerCase() === level);
    const isWanted = ({ isAnyShared, locations }: Spread): boolean =>
      isAnyShared && locations >= Math.min(enoughLocations, Math.max(2, settings.maxReplicas));
    this.#fillInHosts();
    if (levels.length === 0 && isWanted(this.#spreadOver('zone'))) {
      this.#fillInZones();
      levels.push('zone');
    }
    if (!isNamed('host') && isWanted(this.#spreadOver('host'))) levels.push('host');
    const isAsSet = levels.length === settings.locationLabels.length;
    this.settings = isAsSet ? settings : Object.freeze({ ...settings, locationLabels: levels });
  }

  /** Whether the stores and settings are still those that this was computed from. */
  isCurrent(described: readonly DescribedStore[], settings: PlacementSettings): boolean {
    if (settings !== this.#settings || described.length !== this.#described.length) return false;
    return this.#described.every(
      ({ attributes, store }, at) => store === described[at]?.store && attributes === described[at].attributes,
    );
  }

  /** In lower case, keys and values. */
  labelsOf(storeId: number): ReadonlyMap<string, string> {
    return this.#labels.get(storeId) ?? noLabels;
  }

  /** A store that is down still counts, so that an outage changes no level. */
  #spreadOver(level: LocationLevel): Spread {
    const inService = this.#described.filter(({ store }) => store.state === metapb.StoreState.Up);
    const locations = inService.flatMap(({ store }) => this.labelsOf(store.id).get(level) ?? []);
    const { size } = new Set(locations);
    return { locations: size, isAnyShared: size < locations.length };
  }

  /** A store without a level's label is apart from no other, and would lose all its replicas to the stores that have one. */
  #fillInHosts(): void {
    const present = this.#described
      .filter(({ store }) => store.state !== metapb.StoreState.Tombstone)
      .map(({ store: { address, id } }) => {
        const labels = [...this.labelsOf(id)].map(([key, value]) => ({ key, value }));
        return { id, address, labels };
      });
    const hosts = new ClusterLocations('host', present);
    for (const store of present) this.#labels.get(store.id)?.set('host', hosts.of(store) ?? `store ${store.id}`);
  }

  /** Each host without a zone is a zone of its own. */
  #fillInZones(): void {
    for (const labels of this.#labels.values()) {
      if (!labels.has('zone')) labels.set('zone', `host ${labels.get('host')}`);
    }
  }
}
