export { onRetired, TrustWatch } from './trust-watch.ts';
