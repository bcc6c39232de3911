import type { Engine, EngineReader } from '@flotilla/engine';

/** Reads the scheduler's state. */
export type StateReader = Pick<EngineReader, 'get' | 'scan' | 'iterate'>;

/** Where a scheduler keeps its state: in a database of its own, or in one that several members replicate. */
export interface StateStorage extends StateReader, Pick<Engine, 'batch' | 'write'> {
  /** Whether no other member can be leader at this moment. Only replicated storage has this method. */
  readonly isLeading?: () => boolean;
}
