export type { RawClient } from './raw-client.ts';
