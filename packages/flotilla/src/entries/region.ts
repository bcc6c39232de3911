export { isEpochStale, type KeyRange, type RegionEntry, RegionTree } from '@flotilla/region';
