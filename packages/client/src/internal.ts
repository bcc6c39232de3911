export { type Waiter, WaitQueue } from './admission/wait-queue.ts';
export { refusedError } from './call-failure.ts';
export { overloadedError } from './client-error.ts';
export type { LocalSender } from './local-store.ts';
export type { RecordedData, SlowCall } from './observe/call-facts.ts';
export { CallObserver } from './observe/call-observer.ts';
export { type CallPlan, errorTypeOf, type Operation } from './observe/call-plan.ts';
export { type CallRecord, currentCall, during, withinCall } from './observe/call-record.ts';
export { databaseSpans, spanKindOf } from './observe/call-spans.ts';
export { CallTallies, type CallTally, durationBoundsMs } from './observe/call-tallies.ts';
export { namingCaller } from './observe/caller-stack.ts';
export {
  type CallPlans,
  CallSubject,
  listedRows,
  observeAs,
  observed,
  observeMethods,
  oneRow,
  subjectOf,
} from './observe/observed-methods.ts';
export { optionCheck } from './option-check.ts';
export type { RawClient } from './raw-client.ts';
export { firstChoice } from './region-cache.ts';
export { askStores } from './store-report.ts';
