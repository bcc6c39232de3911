import type { Glance, Traffic } from '../src/api/glance.ts';
import type { Queues } from '../src/api/queues.ts';
import { ArchiveCard } from './archive-card.tsx';
import { HealthCard } from './health-card.tsx';
import { useLive } from './live.ts';
import { delay, rate } from './quantity.ts';
import { StoreTable } from './store-table.tsx';
import { TimeChart } from './time-chart.tsx';
import { View } from './view.tsx';

interface Topics {
  readonly glance: Glance;
  readonly traffic: Traffic;
  readonly failedJobs: Queues;
}

/** Whether the cluster is well, what its stores do, and how it went in the last hour. */
export function GlancePage() {
  const live = useLive<Topics>(['glance', 'traffic', 'failedJobs']);
  const [reading, queues, { traffic }] = [live.of('glance'), live.of('failedJobs'), live.values];
  return (
    <View reading={reading} what="the cluster's health">
      {(glance) => (
        <>
          <HealthCard
            glance={glance}
            isOld={reading.state === 'stale'}
            queues={queues.state === 'fresh' ? queues.value : undefined}
          />
          {glance.archive !== undefined && <ArchiveCard archive={glance.archive} />}
          {traffic !== undefined && <TrafficCharts traffic={traffic} />}
          {glance.stores.length > 0 && <StoreTable stores={glance.stores} isOld={reading.state === 'stale'} />}
        </>
      )}
    </View>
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
      <p class="soft">
        A write is a key that a program puts or deletes. A read is a get, or a page of a scan or a query. The latencies
        are those within the stores.
      </p>
    </section>
  );
}
