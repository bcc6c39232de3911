import type { Logger } from '@flotilla/runtime';
import { Counter, Gauge, Registry } from 'prom-client';
import type { DiscoveryNodeStatus } from '../node/discovery-node.ts';

/** The stats of a node for Prometheus, read from its status when they are asked for. */
export function createDiscoveryMetrics(status: () => DiscoveryNodeStatus | undefined, logger: Logger): Registry {
  const registry = new Registry();
  const gauge = (name: string, help: string, read: (status: DiscoveryNodeStatus) => number): void => {
    new Gauge({
      name: `flotilla_discovery_${name}`,
      help,
      registers: [registry],
      collect() {
        const current = status();
        if (current !== undefined) this.set(read(current));
      },
    });
  };
  gauge('readable', 'Whether the node answers reads.', ({ isReadable }) => Number(isReadable));
  gauge('apps', 'Apps with an instance.', ({ apps }) => apps);
  gauge('instances', 'Instances held.', ({ instances }) => instances);
  gauge('polls', 'Polls that wait for a change.', ({ polls }) => polls);
  gauge('guard_protected', 'Whether silent instances are kept.', ({ guard }) => Number(guard.isProtected));
  gauge('guard_renewals', 'Renewals of the last full minute.', ({ guard }) => guard.renewals);
  gauge('guard_threshold', 'Renewals below which instances are protected.', ({ guard }) => guard.threshold);
  gauge('retained_instances', 'Instances that are silent and stay listed.', ({ guard }) => guard.retained);
  gauge('lost_peers', 'Peers that do not answer.', ({ peers }) => peers.filter(({ isLost }) => isLost).length);
  gauge('peer_backlog', 'Changes that peers are still to hear.', ({ peers }) =>
    peers.reduce((sum, { waiting }) => sum + waiting, 0),
  );
  new Counter({
    name: 'flotilla_log_lines_dropped_total',
    help: 'Log lines that were dropped because the output did not take them.',
    registers: [registry],
    collect() {
      this.reset();
      this.inc(logger.droppedLines?.() ?? 0);
    },
  });
  return registry;
}
