import type { Verdict } from '@flotilla/test-harness';
import type { Reshapes } from '../reshaping.ts';
import type { OrdersRecord } from '../workload/message.ts';
import type { FaultWindow } from './unavailability.ts';

/** The actions and findings of a run, beside its history. */
export interface RunRecord {
  readonly seed: number;
  readonly nodes: number;
  readonly minutes: number;
  readonly notices: readonly string[];
  readonly windows: readonly FaultWindow[];
  readonly processViolations: readonly string[];
  readonly recoveryViolations: readonly string[];
  readonly clientViolations: readonly string[];
  /** How many regions there were in the end; undefined where nobody could be asked. */
  readonly regions: number | undefined;
  readonly reshapes: Reshapes;
  /** Whether the run was long enough to demand a merge and a move. */
  readonly mustReshape: boolean;
  /** What was not at rest a minute after the last fault; undefined for a run that was ended early. */
  readonly unrest: readonly string[] | undefined;
  /** The origin of the history's times. */
  readonly originMs: number;
  /** Whether the history ends with a read of everything; a run that was ended early has none. */
  readonly isRead: boolean;
  /** Whether replicas are equal in the end; undefined for a run that was ended early. */
  readonly replicas: Verdict | undefined;
  readonly orders: OrdersRecord;
  readonly historyPath: string;
}
