import { type Address, field, useAddress, type ViewOf } from './address.ts';

const fields = {
  search: field.text(),
  show: field.oneOf(['all', 'unusual', 'busy']),
  measure: field.oneOf(['writes', 'reads']),
};

/** How the regions are shown. The opened region is the rest of the address. */
export type RegionView = ViewOf<typeof fields>;

interface RegionAddress extends Address<RegionView> {
  /** The `href` of the same view with a region opened, or with none. */
  readonly linkToRegion: (regionId?: number) => string;
}

/** Keeps the view of the regions in the address. */
export function useRegionView(): RegionAddress {
  const address = useAddress(fields);
  const linkToRegion = (id?: number): string => address.linkTo({}, id === undefined ? '#/regions' : `#/regions/${id}`);
  return { ...address, linkToRegion };
}
