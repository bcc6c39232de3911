export { type VersionStatus, versionHoldersText, versionStatusOf } from './version/version-status.ts';
