export { claimIn, yieldToClaim } from './claim-wait.ts';
export { prepareCollection } from './version-collector.ts';
