export { type Waiter, WaitQueue } from './admission/wait-queue.ts';
export { refusedError } from './call-failure.ts';
export { overloadedError } from './client-error.ts';
export type { LocalSender } from './local-store.ts';
export type { RawClient } from './raw-client.ts';
export { firstChoice } from './region-cache.ts';
