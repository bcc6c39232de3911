import type { ProgressStatus } from '@flotilla/raft';
import { memberTiming } from './member-raft.ts';

/** A member is alive while it was heard from within this time. */
const aliveMs = 3000;

/** Whether the leader has heard from a member lately. */
export function isAlive({ inactiveTicks, match }: ProgressStatus): boolean {
  return match > 0 && inactiveTicks * memberTiming.tickIntervalMs < aliveMs;
}
