// A cluster begins with one replica on one node, also where its `--join` list names three. A write of that time is lost with that node. So the
// nodes that found a cluster together are not ready until it survives the losses that its size promises.
//
// Each node finds that out for itself, once, and remembers it in its directory. From then on the loss of other nodes does not make it unready,
// and a node that joins such a node is ready as soon as it serves.
import { addressList } from '@flotilla/program';
import { poll, type Runtime, retryPolicies, untilAborted } from '@flotilla/runtime';
import { clustersAt, judgeTolerance, lossesSurvivedBy, type ToleranceFacts } from '@flotilla/scheduler-client';
import type { SchedulerHost } from '@flotilla/server';
import type { CleanupStack } from './cleanup-stack.ts';
import type { StorageNodeConfig } from './config.ts';
import type { DataDirectory } from './data-directory.ts';
import { updateMarker } from './marker.ts';
import type { ReadinessProbe } from './readiness-probe.ts';

/** The parts of a node that tell of the founding. */
export interface FoundingParts {
  readonly config: StorageNodeConfig;
  readonly directory: DataDirectory;
  readonly host: Pick<SchedulerHost, 'foundingNodes'>;
  readonly probe: ReadinessProbe;
  readonly cleanup: CleanupStack;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

/** A look at the whole cluster. */
interface Look {
  facts(): Promise<ToleranceFacts>;
  close(): Promise<void>;
}

/** Fewer nodes promise nothing. */
const leastNodes = 3;
/** Nodes that have just started are busy, and a slow answer is as good as a quick one here. */
const answerTimeoutMs = 5_000;
const warnEveryMs = 30_000;
const unfounded = 'the new cluster is not replicated yet';

/** A node's part in the founding of its cluster. */
export class Founding {
  readonly #parts: FoundingParts;

  constructor(parts: FoundingParts) {
    this.#parts = parts;
    this.#tell(parts.directory.marker.foundingNodes ?? 0);
  }

  /** Notes that the empty node founds a cluster, or joins one through the given addresses. */
  async begin(choice: 'found' | readonly string[]): Promise<void> {
    const { config, directory, host, runtime, signal } = this.#parts;
    const clusters = choice === 'found' ? [] : await clustersAt(choice, runtime, signal);
    const told = clusters.flatMap((cluster) => cluster?.foundingNodes ?? []);
    const named = told.length > 0 ? Math.min(...told) : new Set(addressList(config.join)).size;
    const nodes = named < leastNodes ? 0 : named;
    if (nodes === host.foundingNodes) return;
    await updateMarker(directory.path, { foundingNodes: nodes || undefined });
    this.#tell(nodes);
  }

  /** Looks at the cluster until the founding is over. */
  follow(openLook: (answerTimeoutMs: number) => Look): void {
    const { cleanup, host, runtime } = this.#parts;
    if (host.foundingNodes === 0) return;
    const closing = new AbortController();
    const look = openLook(answerTimeoutMs);
    const following = this.#follow(look, closing.signal)
      .catch((error: unknown) => {
        if (!closing.signal.aborted) runtime.logger.error('the end of the founding could not be recorded', { error });
      })
      .finally(() => look.close());
    cleanup.push('the founding', () => {
      closing.abort();
      return following;
    });
  }

  async #follow(look: Look, signal: AbortSignal): Promise<void> {
    const { directory, host, probe, runtime } = this.#parts;
    const { clock, logger } = runtime;
    let warnedAtMs = clock.monotonicMs();
    await poll(runtime, { policy: retryPolicies.change, signal }, async () => {
      const lack = await untilAborted(look.facts(), signal).then(
        (facts) => lackOfFounding(facts, host.foundingNodes),
        (error: Error) => error.message,
      );
      if (lack === undefined) return true;
      probe.founding = `${unfounded}: ${lack}`;
      if (clock.monotonicMs() - warnedAtMs < warnEveryMs) return false;
      warnedAtMs = clock.monotonicMs();
      logger.warn(`the node is not ready, because ${unfounded}`, { reason: lack });
      return false;
    });
    // If this write fails, the node looks again after its next start.
    await updateMarker(directory.path, { foundingNodes: undefined }).finally(() => this.#tell(0));
    logger.info('the new cluster is replicated');
  }

  #tell(nodes: number): void {
    this.#parts.host.foundingNodes = nodes;
    this.#parts.probe.founding = nodes === 0 ? undefined : unfounded;
  }
}

/** What a cluster that `nodes` nodes have founded lacks of its promise; `undefined` if nothing. */
function lackOfFounding(facts: ToleranceFacts, nodes: number): string | undefined {
  const promised = lossesSurvivedBy(Math.min(nodes, facts.maxReplicas || nodes));
  if (promised === 0) return undefined;
  // A broken link costs no write, and may last.
  const stores = facts.stores.map(({ status, store }) => ({
    store,
    status: status && { ...status, links: undefined },
  }));
  const { hasMajorities, leastReplicas, reason, schedulerVoters, silent, tolerates } = judgeTolerance({
    ...facts,
    stores,
  });
  // A node may be lost between another node's look and this one's. The cluster then survives as promised, and must not stay unready.
  const hasVoters = Math.min(leastReplicas, schedulerVoters) > 2 * promised;
  return hasMajorities && hasVoters && tolerates + silent.length >= promised ? undefined : reason;
}
