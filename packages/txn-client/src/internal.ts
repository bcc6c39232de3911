export {
  type CallPlans,
  type CallRecord,
  type CallSubject,
  currentCall,
  listedRows,
  observeAs,
  observeMethods,
  oneRow,
  subjectOf,
  type Waiter,
  WaitQueue,
  withinCall,
} from '@flotilla/client/internal';
export type { Admission } from '@flotilla/client/routing';
export { isUnimplemented } from '@flotilla/scheduler-client';
export { admissionErrors } from './admit.ts';
export { claimIn, yieldToClaim } from './claim-wait.ts';
export { KeyTurn } from './key-turn.ts';
export { byTransaction } from './lock-resolver.ts';
export { optionCheck } from './option-check.ts';
export type { KeyPatch } from './patched-key.ts';
export { readInParts } from './read-in-parts.ts';
export { hasFeature } from './required-feature.ts';
export { withinRowLimits } from './store-passes.ts';
export { prepareCollection } from './version-collector.ts';
export { tooManyWrites } from './write-buffer.ts';
