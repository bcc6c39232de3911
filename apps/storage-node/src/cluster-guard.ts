import type { Runtime } from '@flotilla/runtime';
import { foundedAtMs, type Rival, type SchedulerMember } from '@flotilla/scheduler';
import type { CleanupStack } from './cleanup-stack.ts';
import type { DataDirectory } from './data-directory.ts';
import { type Marker, type Retirement, updateMarker } from './marker.ts';
import { NodeError } from './node-error.ts';

/** A sole node that has run for longer keeps its address when strangers call there. */
const freshForMs = 3_600_000;

/** Stops a node that would serve beside the real cluster, and keeps its directory from starting again. */
export class ClusterGuard {
  readonly #path: string;
  readonly #runtime: Runtime;
  readonly #stop: (error: NodeError) => void;
  #retired: Pick<Marker, 'retirement' | 'rivalClusterId'> | undefined;
  #isAdmitted = false;

  /** @throws {NodeError} for a directory that an earlier run has retired. */
  constructor(
    { marker, path }: DataDirectory,
    runtime: Runtime,
    cleanup: CleanupStack,
    stop: (error: NodeError) => void,
  ) {
    if (marker.retirement !== undefined) throw errorOf(marker.retirement, path);
    this.#path = path;
    this.#runtime = runtime;
    this.#stop = stop;
    // At the end, because other parts of a run change the marker too.
    cleanup.push('the marker', async () => {
      if (this.#retired !== undefined) await updateMarker(path, this.#retired);
    });
  }

  /** The node at `address` belongs to the cluster that was recovered from this node's. */
  givenUp(address: string): void {
    this.#retire('givenUp', `the node at ${address} belongs to the recovered cluster`);
  }

  /** The start has asked the other nodes, and the node serves from now on. */
  admit(): void {
    this.#isAdmitted = true;
  }

  /**
   * Stops the node, as the rival stops too. Only a node that was still starting is retired. So the cluster that was there first can
   * be started again, and supervisors cannot make the two take turns.
   */
  rival({ address, clusterId, originId }: Rival): void {
    const evidence = `the node at ${address} belongs to cluster ${clusterId}, which was recovered from cluster ${originId} as this node's was`;
    if (this.#isAdmitted) {
      const keep = "move the other cluster's directories away, and start this node again";
      this.#stop(rivalError(this.#path, `${evidence}: `, keep));
    } else this.#retire('rival', evidence, clusterId);
  }

  /** A member or a store of another cluster has called. That means a mistake if this node has just founded a cluster, and is alone in it. */
  stranger(clusterId: number, member: SchedulerMember | undefined): void {
    if (clusterId === 0 || member?.members.length !== 1 || member.ancestry.formerClusterIds.length > 0) return;
    const isAlone = (member.core?.status().storeCount ?? 0) <= 1;
    if (!isAlone || this.#runtime.clock.wallMs() - foundedAtMs(member.clusterId) > freshForMs) return;
    this.#retire('secondCluster', `nodes of cluster ${clusterId} call this node's address`);
  }

  #retire(retirement: Retirement, evidence: string, rivalClusterId?: number): void {
    if (this.#retired !== undefined) return;
    this.#retired = { retirement, rivalClusterId };
    this.#stop(errorOf(retirement, this.#path, `${evidence}: `));
  }
}

function errorOf(retirement: Retirement, path: string, evidence = ''): NodeError {
  if (retirement === 'rival') return rivalError(path, evidence, `run flotilla recover --data-dir ${path} --yes`);
  if (retirement === 'givenUp') {
    return new NodeError(
      'storeRemoved',
      `${evidence}the store in ${path} was given up by flotilla recover, and must not serve again. To join the recovered cluster, move the ` +
        'directory away and start with an empty one and --join',
    );
  }
  return new NodeError(
    'otherCluster',
    `${evidence}${path} holds a second cluster, founded at an address of a running one. To join that cluster, move the directory away and ` +
      'start with --join and the addresses of its nodes. To replace that cluster, stop all its nodes first, and move the directory away',
  );
}

function rivalError(path: string, evidence: string, howToKeep: string): NodeError {
  return new NodeError(
    'otherCluster',
    `${evidence}separate runs of flotilla recover or --force-new-cluster have made two clusters out of one, and only one may serve. Each ` +
      `may have writes that the other lacks; flotilla backup --data-dir saves them. To keep the one in ${path}, ${howToKeep}. To keep the ` +
      'other, move this directory away and join it with an empty one',
  );
}
