import { SchedulerError } from '@flotilla/scheduler-client';
import { balanceLeader } from './balance-leader.ts';
import { balanceRegion } from './balance-region.ts';
import { balanceHotRegions } from './hot-region.ts';
import { evictLeader, grantLeader, rejectLeader, shuffleLeader, shuffleRegion } from './leader-policies.ts';
import { performanceLeader } from './performance-leader.ts';
import { scatterRange } from './scatter-range.ts';
import type { Scheduler } from './scheduler.ts';

/** The stored definition of a scheduler: its type, and the store or the range that it is for. */
export interface SchedulerDefinition {
  readonly type: SchedulerType;
  readonly storeId?: number;
  /** In hexadecimal. */
  readonly startKey?: string;
  readonly endKey?: string;
}

/** The scheduler types that can be added, with their descriptions. */
export const schedulerTypes = {
  'balance-leader': 'stores lead equally many regions',
  'balance-region': 'stores hold equally much',
  'hot-region': 'regions with much traffic are spread over the stores',
  'reject-leader': 'stores with a label of rejectLeader lead nothing',
  'performance-leader': 'stores that are clearly slower than the others lead nothing',
  'evict-leader': 'one store leads nothing, for maintenance',
  'grant-leader': 'one store leads all it can',
  'scatter-range': 'the regions of one range are spread evenly',
  'shuffle-leader': 'leaders change without end, for tests',
  'shuffle-region': 'replicas move without end, for tests',
} as const;

/** The type of a scheduler. */
export type SchedulerType = keyof typeof schedulerTypes;

/** The schedulers of a new cluster. */
export const defaultSchedulers: readonly SchedulerDefinition[] = [
  { type: 'balance-leader' },
  { type: 'balance-region' },
  { type: 'hot-region' },
  { type: 'reject-leader' },
  { type: 'performance-leader' },
];

/** The display name of a scheduler, such as `evict-leader 3`. */
export function schedulerName({ type, storeId, startKey, endKey }: SchedulerDefinition): string {
  if (type === 'scatter-range') return `${type} ${startKey ?? ''}..${endKey ?? ''}`;
  return storeId === undefined ? type : `${type} ${storeId}`;
}

/** Whether the scheduler keeps a store out of leader balance. */
export function isForLeadersOf({ type, storeId }: SchedulerDefinition, store: number): boolean {
  return storeId === store && (type === 'evict-leader' || type === 'grant-leader');
}

/**
 * Checks a definition.
 *
 * @throws {SchedulerError} with code `invalidArgument` when the type is unknown, or lacks its store or has one too many.
 */
export function checkDefinition(definition: SchedulerDefinition): void {
  const { type, storeId } = definition;
  if (!Object.hasOwn(schedulerTypes, type)) {
    const known = Object.keys(schedulerTypes).join(', ');
    throw new SchedulerError('invalidArgument', `${type}: there is no such scheduler; there are ${known}`);
  }
  const needsStore = type === 'evict-leader' || type === 'grant-leader';
  if (needsStore === (storeId !== undefined)) return;
  throw new SchedulerError('invalidArgument', `${type}: ${needsStore ? 'needs a store' : 'is for no single store'}`);
}

/** The scheduler that a definition stands for. */
export function createScheduler(definition: SchedulerDefinition): Scheduler {
  const { type, storeId = 0, startKey = '', endKey = '' } = definition;
  switch (type) {
    case 'balance-leader':
      return balanceLeader;
    case 'balance-region':
      return balanceRegion;
    case 'hot-region':
      return balanceHotRegions;
    case 'reject-leader':
      return rejectLeader;
    case 'performance-leader':
      return performanceLeader();
    case 'evict-leader':
      return evictLeader(storeId);
    case 'grant-leader':
      return grantLeader(storeId);
    case 'shuffle-leader':
      return shuffleLeader;
    case 'shuffle-region':
      return shuffleRegion;
    case 'scatter-range': {
      const range = { start: Buffer.from(startKey, 'hex'), end: Buffer.from(endKey, 'hex') };
      return { name: schedulerName(definition), run: (view, notes) => scatterRange(range, view, notes) };
    }
  }
}
