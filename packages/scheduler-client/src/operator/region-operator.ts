import type { schedulerpb } from '@flotilla/protocol';
import { describeStep, type OperatorStep } from './operator-step.ts';

/** The origin of an operator: a manual order, or the scheduler's own replica repair, balancing or merging. */
export type OperatorKind = 'admin' | 'replica' | 'balance' | 'hot-region' | 'merge' | 'leader' | 'region';

/** A change of one region, made of steps that its leaders do one after the other. */
export interface RegionOperator {
  readonly id: number;
  readonly regionId: number;
  readonly kind: OperatorKind;
  /** At least one. */
  readonly steps: readonly OperatorStep[];
  /** Given up when it has not ended this long after it began to run; may be infinite. */
  readonly timeoutMs: number;
  /** The checker or scheduler that wanted the operator. */
  readonly source?: string;
  /** The reason for the operator. */
  readonly purpose?: string;
}

/** An operator and how it stands. */
export interface OperatorRecord {
  readonly operator: RegionOperator;
  readonly status: schedulerpb.OperatorStatus;
  /** Steps that a report has shown done. */
  readonly finishedSteps: number;
  /** Monotonic milliseconds. */
  readonly createdAtMs: number;
  readonly endedAtMs: number | undefined;
  /** The reason why the operator ended unfinished; otherwise empty. */
  readonly reason: string;
}

/** A short human-readable description of the operator. */
export function describeOperator(operator: RegionOperator): string {
  return operator.steps.map(describeStep).join(', then ');
}
