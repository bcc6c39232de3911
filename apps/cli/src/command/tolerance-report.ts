import { gatherToleranceFacts, nameOfNode, type Tolerance } from '@flotilla/scheduler-client';
import type { ClusterConnection } from '../cluster-connection.ts';
import type { CommandContext } from '../command-context.ts';
import { counted } from '../load/progress.ts';
import type { Terminal } from '../terminal.ts';

/** Asks the scheduler and every store how they are now. */
export async function askCluster({ interrupt: signal, linked }: CommandContext, connection: ClusterConnection) {
  return gatherToleranceFacts({
    clusterId: connection.clusterId,
    operators: await connection.operators(signal),
    askStores: () => connection.storeReports(signal),
    runtime: await linked(),
    signal,
  });
}

/** The losses that a cluster survives, for people. */
export function renderTolerance({ mustStay, reason, tolerates }: Tolerance, terminal: Terminal): string {
  if (tolerates > 0)
    return `tolerates ${terminal.style('output', 'green', `the loss of any ${counted(tolerates, 'node')}`)}\n`;
  const needed = mustStay.length === 0 ? '' : `must stay up: ${mustStay.map(nameOfNode).join(', ')}\n`;
  return `tolerates ${terminal.style('output', 'yellow', 'no loss')}: ${reason}\n${needed}`;
}

/** The same for programs. A scheduler that runs on its own has no store. */
export function toleranceJson({ mustStay, reason, tolerates }: Tolerance): object {
  return {
    tolerates,
    toleranceReason: reason,
    mustStay: mustStay.map(({ address, storeId = null }) => ({ storeId, address })),
  };
}
