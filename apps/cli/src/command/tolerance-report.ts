import type { Deadline } from '@flotilla/runtime';
import { gatherToleranceFacts, type LocationTolerance, nameOfNode, type Tolerance } from '@flotilla/scheduler-client';
import type { ClusterConnection } from '../cluster-connection.ts';
import type { CommandContext } from '../command-context.ts';
import { counted } from '../load/progress.ts';
import type { Terminal } from '../terminal.ts';

/** Stores that hang get this share of the time that is left, so that the members that run apart can still be asked. */
const storesShare = 3 / 4;

/** Asks the scheduler and every store how they are now. Without a deadline, each request has `--timeout-ms`. */
export async function askCluster(
  { interrupt, linked }: CommandContext,
  connection: ClusterConnection,
  deadline?: Deadline,
) {
  const signal = deadline?.signal ?? interrupt;
  return gatherToleranceFacts({
    clusterId: connection.clusterId,
    operators: await connection.operators(signal),
    askStores: () => connection.storeReports(signal, deadline && deadline.remainingMs * storesShare),
    runtime: await linked(),
    signal,
  });
}

/** The losses of nodes, hosts and zones that a cluster survives, for people. */
export function renderTolerance(tolerance: Tolerance, terminal: Terminal): string {
  const hosts = renderLocations('host', tolerance.hosts, tolerance, terminal);
  const zones = renderLocations('zone', tolerance.zones, tolerance, terminal);
  return `${renderNodes(tolerance, terminal)}${hosts}${zones}`;
}

function renderLocations(
  noun: string,
  found: LocationTolerance | undefined,
  ofNodes: Tolerance,
  terminal: Terminal,
): string {
  if (found === undefined) return '';
  const { count, reason, tolerates } = found;
  if (count === 1) return `${noun}s: none can be lost, since there is only one\n`;
  if (tolerates > 0)
    return `${noun}s: ${terminal.style('output', 'green', `any ${tolerates} of ${count} can be lost`)}\n`;
  const why = reason === ofNodes.reason ? '' : `: ${reason}`;
  return `${noun}s: ${terminal.style('output', 'yellow', `none of ${count} can be lost`)}${why}\n`;
}

function renderNodes({ mustStay, reason, tolerates }: Tolerance, terminal: Terminal): string {
  if (tolerates > 0)
    return `tolerates ${terminal.style('output', 'green', `the loss of any ${counted(tolerates, 'node')}`)}\n`;
  const needed = mustStay.length === 0 ? '' : `must stay up: ${mustStay.map(nameOfNode).join(', ')}\n`;
  return `tolerates ${terminal.style('output', 'yellow', 'no loss')}: ${reason}\n${needed}`;
}

/** The same for programs. A scheduler that runs on its own has no store. */
export function toleranceJson({ hosts, mustStay, reason, tolerates, zones }: Tolerance): object {
  return {
    tolerates,
    toleranceReason: reason,
    mustStay: mustStay.map(({ address, storeId = null }) => ({ storeId, address })),
    hosts: hosts ?? null,
    zones: zones ?? null,
  };
}
