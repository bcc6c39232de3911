import { type flotillapb, schedulerpb } from '@flotilla/protocol';
import type { OperatorView } from '../api/regions.ts';
import { readableSentence } from './readable-sentence.ts';

const { SUCCESS, TIMEOUT, CANCEL, REPLACE, RUNNING } = schedulerpb.OperatorStatus;
const states = {
  [SUCCESS]: 'done',
  [TIMEOUT]: 'timed out',
  [CANCEL]: 'cancelled',
  [REPLACE]: 'replaced',
  [RUNNING]: 'running',
} as const;

/** An operator as pages show it. */
export function operatorView(operator: flotillapb.OperatorInfo, nowMs: number): OperatorView {
  const { id, regionId, kind, source, purpose, status, reason, ageMs, beganAgoMs, steps } = operator;
  const state = states[status];
  return {
    ...{ id, regionId, kind, source, state, ageMs },
    purpose: readableSentence(purpose),
    reason: readableSentence(reason),
    beganAtMs: beganAgoMs ? nowMs - beganAgoMs : undefined,
    steps: steps.map(({ description, isFinished }) => ({ what: readableSentence(description), isDone: isFinished })),
  };
}
