export { openSupervisedDatabase } from './database-supervisor.ts';
export { ownerOtherThanRoot } from './directory-owner.ts';
export { openLocalDatabase } from './local-database.ts';
export { startLocalGarbageCollection } from './local-garbage-collection.ts';
