export { ownerOtherThanRoot } from '../directory-owner.ts';
export { hasHolder } from './client-transport.ts';
export { type OpenedDirectory, openSharedDirectory } from './open-shared-directory.ts';
export type { SharingOptions } from './shared-directory.ts';
