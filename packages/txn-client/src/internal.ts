export { claimIn, yieldToClaim } from './claim-wait.ts';
