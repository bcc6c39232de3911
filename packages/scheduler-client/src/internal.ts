export { leaderTrailers } from './leader-hint.ts';
export { type VersionStatus, versionHoldersText, versionStatusOf } from './version/version-status.ts';
export { defaultGrownRegionBytes, type WantedSize, wantedSizeOf } from './wanted-size.ts';
