import type { Runtime } from '@flotilla/runtime';
import { memberAddresses } from '../member-address.ts';
import { resolveGrpcSchedulerClientConfig } from './grpc-client-config.ts';
import { SchedulerConnection } from './scheduler-connection.ts';

/** A scheduler of whose members at most half answer. */
export interface LostMajority {
  readonly clusterId: number;
  /** The addresses of the members that answer, and of the others. */
  readonly answering: readonly string[];
  readonly silent: readonly string[];
}

/** Asks the endpoints, and then the members that they name. Needs no leader. `undefined` if a majority answers, or nobody does. */
export async function findLostMajority(
  endpoints: readonly string[],
  runtime: Runtime,
  signal?: AbortSignal,
): Promise<LostMajority | undefined> {
  const connection = connectBriefly(endpoints, runtime);
  const askAll = (addresses: readonly string[]) =>
    Promise.all(addresses.map((address) => connection.askMembers(address, signal)));
  try {
    const known = (await askAll(endpoints)).find((answer) => answer !== undefined);
    const clusterId = known?.header?.clusterId ?? 0;
    const addresses = memberAddresses(known?.members ?? []);
    const answers = await askAll(addresses);
    const answering = addresses.filter((_, at) => answers[at]?.header?.clusterId === clusterId);
    // A sole member may advertise an address that does not work from here, and one of two is the only voter if it leads.
    const isLed =
      addresses.length <= 2 &&
      known?.leader !== undefined &&
      (addresses.length === 1 || answering.includes(memberAddresses([known.leader])[0] ?? ''));
    if (known === undefined || isLed || 2 * answering.length > addresses.length) return undefined;
    return { clusterId, answering, silent: addresses.filter((address) => !answering.includes(address)) };
  } finally {
    connection.close();
  }
}

/** The cluster that each address names; `undefined` for an address that names none. Needs no leader. */
export async function clusterIdsAt(
  addresses: readonly string[],
  runtime: Runtime,
  signal?: AbortSignal,
): Promise<(number | undefined)[]> {
  if (addresses.length === 0) return [];
  const connection = connectBriefly(addresses, runtime);
  const answers = await Promise.all(addresses.map((address) => connection.askMembers(address, signal)));
  connection.close();
  return answers.map((answer) => answer?.header?.clusterId);
}

function connectBriefly(endpoints: readonly string[], runtime: Runtime): SchedulerConnection {
  return new SchedulerConnection(endpoints, runtime, resolveGrpcSchedulerClientConfig({ requestTimeoutMs: 1_500 }), {
    prefersFrames: true,
  });
}

/** A lost majority for people: what is wrong, and the next step. */
export function describeLostMajority({ answering, silent }: LostMajority): {
  readonly what: string;
  readonly todo: string;
} {
  const count = `${answering.length} of ${answering.length + silent.length}`;
  return {
    what: `The scheduler has no majority: ${count} members ${answering.length === 1 ? 'answers' : 'answer'}`,
    todo:
      `Start the ${silent.length === 1 ? 'node' : 'nodes'} at ${silent.join(' and ')} again with the same data, and nothing is lost. If those data are gone ` +
      'for good, stop all nodes, and make a new cluster from the directories that are left: flotilla recover --data-dir DIR',
  };
}
