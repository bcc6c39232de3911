import type { Glance, Traffic } from '../src/api/glance.ts';
import type { Queues } from '../src/api/queues.ts';
import { ArchiveCard } from './archive-card.tsx';
import { ConnectionNotice } from './connection-notice.tsx';
import { HealthCard } from './health-card.tsx';
import { useLive } from './live.ts';
import { delay, rate } from './quantity.ts';
import { StoreTable } from './store-table.tsx';
import { TimeChart } from './time-chart.tsx';

interface Topics {
  readonly glance: Glance;
  readonly traffic: Traffic;
  readonly failedJobs: Queues;
}

/** Whether the cluster is well, what its stores do, and how it went in the last hour. */
export function GlancePage() {
  const live = useLive<Topics>(['glance', 'traffic', 'failedJobs']);
  const { failedJobs, glance, traffic } = live.values;
  return (
    <>
      <ConnectionNotice live={live} />
      {glance === undefined ? (
        <p class="soft">Asking the cluster …</p>
      ) : (
        <HealthCard glance={glance} queues={failedJobs} />
      )}
      {glance?.archive !== undefined && <ArchiveCard archive={glance.archive} />}
      {traffic !== undefined && <TrafficCharts traffic={traffic} />}
      {glance !== undefined && glance.stores.length > 0 && <StoreTable stores={glance.stores} />}
    </>
  );
}

function TrafficCharts({ traffic }: { readonly traffic: Traffic }) {
  const { atMs } = traffic;
  return (
    <section aria-labelledby="traffic-title">
      <h2 id="traffic-title">The last hour</h2>
      {atMs.length < 2 ? (
        <p class="soft">The charts begin about half a minute after a node's start.</p>
      ) : (
        <div class="charts">
          <TimeChart
            title="Requests"
            atMs={atMs}
            format={rate}
            lines={[
              { name: 'writes', colour: 'writes', values: traffic.writesPerSecond },
              { name: 'reads', colour: 'reads', values: traffic.readsPerSecond },
            ]}
          />
          <TimeChart
            title="Write latency"
            atMs={atMs}
            format={delay}
            lines={[
              { name: 'p50', colour: 'writes', values: traffic.writeP50Ms },
              { name: 'p99', colour: 'slowest', values: traffic.writeP99Ms },
            ]}
          />
          <TimeChart
            title="Read latency"
            atMs={atMs}
            format={delay}
            lines={[
              { name: 'p50', colour: 'reads', values: traffic.readP50Ms },
              { name: 'p99', colour: 'slowest', values: traffic.readP99Ms },
            ]}
          />
        </div>
      )}
    </section>
  );
}
