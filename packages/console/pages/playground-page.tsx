import type { Glance } from '../src/api/glance.ts';
import type { Playground, PlaygroundOrder } from '../src/api/playground.ts';
import { useChange } from './change.ts';
import { ChangeNotice } from './change-controls.tsx';
import { HealthCard } from './health-card.tsx';
import { useLive } from './live.ts';
import { deeds, hasConsole, NodeCard } from './node-card.tsx';
import { useRead } from './read.ts';
import { RegionMatrix } from './region-matrix.tsx';
import { mergeRegions, type RegionTable } from './region-table.ts';
import { post, type RequestError } from './request.ts';
import { StoreTable } from './store-table.tsx';
import { View } from './view.tsx';
import { WorkloadCard } from './workload-card.tsx';

interface Topics {
  readonly glance: Glance;
  readonly regions: RegionTable;
}

/** How long the page waits for the answer of a node that it has ordered to stop. */
const lastAnswerMs = 1_000;

/** The page that injects faults into the nodes of a playground and shows the cluster heal. */
export function PlaygroundPage() {
  const live = useLive<Topics>(['glance', 'regions'], { regions: mergeRegions });
  // A node without a majority has no live topics while it starts, but lists the nodes.
  const nodes = useRead<Playground>('api/playground', {}, { everyMs: 300 });
  const health = live.of('glance');
  const stores = health.value?.stores ?? [];
  const silentStores = stores.filter(({ state }) => state === 'silent').map(({ id }) => id);
  const isOld = health.state === 'stale';
  return (
    <>
      <p>Take a node away, and watch the others go on. Every acknowledged write survives.</p>
      <View reading={nodes} what="the nodes">
        {(playground) => <Faults playground={playground} stores={stores} />}
      </View>
      <h2>What this node sees</h2>
      <View reading={health} what="the cluster's health">
        {(glance) => (
          <>
            <HealthCard glance={glance} isOld={isOld} />
            {stores.length > 0 && <StoreTable stores={stores} isOld={isOld} />}
          </>
        )}
      </View>
      <View reading={live.of('regions')} what="the regions">
        {(regions) => <RegionMatrix regions={{ ...regions, silentStores }} chosen={undefined} />}
      </View>
    </>
  );
}

function Faults({ playground, stores }: { readonly playground: Playground; readonly stores: Glance['stores'] }) {
  const { here, nodes, workload } = playground;
  /** A node is called by its store, as on the other pages, as soon as that is known. */
  const titleOf = (name: string): string => {
    const store = stores.find(({ address }) => address === nodes.find((node) => node.name === name)?.address);
    return store === undefined ? name : `Store ${store.id}`;
  };
  const change = useChange({
    send: (order: PlaygroundOrder) => sendOrder(order, playground),
    done: (_answer, { action, node }) => `${titleOf(node)} was ${deeds[action]}.`,
  });
  return (
    <>
      <h2>Nodes</h2>
      <div class="cards nodes">
        {nodes.map((node) => (
          <NodeCard
            key={node.name}
            node={node}
            title={titleOf(node.name)}
            isHere={node.name === here}
            isLast={!nodes.some((each) => each !== node && hasConsole(each.state))}
            change={change}
          />
        ))}
      </div>
      <ChangeNotice change={change} />
      {workload !== undefined && <WorkloadCard workload={workload} titleOf={titleOf} />}
    </>
  );
}

async function sendOrder(order: PlaygroundOrder, { here, nodes }: Playground): Promise<void> {
  const sent = post('api/playground', order);
  const others = nodes.filter(({ name, state }) => name !== order.node && hasConsole(state));
  const other = others.find(({ state }) => state === 'running') ?? others[0];
  if (other === undefined || order.node !== here || !['kill', 'pause', 'cutOff'].includes(order.action)) {
    await sent;
    return;
  }
  // The loss of this node is watched, and undone, from the console of another. This one may stop before it answers.
  const refusal = sent.catch((error: RequestError) => (error.isFinal ? Promise.reject(error) : undefined));
  await Promise.race([refusal, new Promise((resolve) => setTimeout(resolve, lastAnswerMs))]);
  location.assign(`${other.url}#/playground`);
}
