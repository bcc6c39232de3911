export { refusedError } from './call-failure.ts';
export type { RawClient } from './raw-client.ts';
export { firstChoice } from './region-cache.ts';
