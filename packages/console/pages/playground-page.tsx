import { useState } from 'preact/hooks';
import type { Glance } from '../src/api/glance.ts';
import type { Playground, PlaygroundAction, PlaygroundNode } from '../src/api/playground.ts';
import { ConnectionNotice } from './connection-notice.tsx';
import { HealthCard } from './health-card.tsx';
import { useLive } from './live.ts';
import { Notice } from './notice.tsx';
import { RegionMatrix } from './region-matrix.tsx';
import { mergeRegions, type RegionTable } from './region-table.ts';
import { post } from './request.ts';
import { StoreTable } from './store-table.tsx';
import { WorkloadCard } from './workload-card.tsx';

interface Topics {
  readonly playground: Playground;
  readonly glance: Glance;
  readonly regions: RegionTable;
}

/** How long the page waits for the answer of a node that it has ordered to stop. */
const lastAnswerMs = 1_000;

/** The page that injects faults into the nodes of a playground and shows the cluster heal. */
export function PlaygroundPage() {
  const live = useLive<Topics>(['playground', 'glance', 'regions'], { regions: mergeRegions });
  const [failure, setFailure] = useState('');
  const { playground, glance, regions } = live.values;
  const order = (node: string, action: PlaygroundAction): void => {
    const sent = post('api/playground', { node, action });
    const others = playground?.nodes.filter(({ name, state }) => name !== node && hasConsole(state)) ?? [];
    const other = others.find(({ state }) => state === 'running') ?? others[0];
    if (other !== undefined && node === playground?.here && ['kill', 'pause', 'cutOff'].includes(action)) {
      // The loss of this node is watched, and undone, from the console of another. This one may stop before it answers.
      const waited = new Promise((resolve) => setTimeout(resolve, lastAnswerMs));
      void Promise.race([Promise.allSettled([sent]), waited]).then(() => location.assign(`${other.url}#/playground`));
      return;
    }
    sent.then(
      () => setFailure(''),
      (error: Error) => setFailure(error.message),
    );
  };
  const orderWorkload = (isRunning: boolean): void => {
    post('api/playground/workload', { isRunning }).catch((error: Error) => setFailure(error.message));
  };
  const silentStores = glance?.stores.filter(({ state }) => state === 'silent').map(({ id }) => id) ?? [];
  return (
    <>
      <ConnectionNotice live={live} />
      <p>Take a node away, and watch the others go on. Every acknowledged write survives.</p>
      <Notice role="alert" text={failure} />
      <h2>Nodes</h2>
      <div class="cards nodes">
        {playground?.nodes.map((node) => (
          <NodeCard
            key={node.name}
            node={node}
            storeId={glance?.stores.find(({ address }) => address === node.address)?.id}
            isHere={node.name === playground.here}
            isLast={!playground.nodes.some((each) => each !== node && hasConsole(each.state))}
            onOrder={(action) => order(node.name, action)}
          />
        ))}
      </div>
      {playground?.workload && <WorkloadCard workload={playground.workload} onOrder={orderWorkload} />}
      {glance !== undefined && (
        <>
          <h2>What this node sees</h2>
          <HealthCard glance={glance} />
          <StoreTable stores={glance.stores} />
          {regions !== undefined && <RegionMatrix regions={{ ...regions, silentStores }} chosen={undefined} />}
        </>
      )}
    </>
  );
}

const actions: Readonly<Record<PlaygroundNode['state'], readonly (readonly [PlaygroundAction, string])[]>> = {
  running: [
    ['kill', 'Kill'],
    ['pause', 'Pause'],
    ['cutOff', 'Cut off'],
    ['restart', 'Restart'],
  ],
  killed: [['start', 'Start']],
  paused: [
    ['resume', 'Resume'],
    ['kill', 'Kill'],
  ],
  'cut off': [
    ['rejoin', 'Reconnect'],
    ['kill', 'Kill'],
  ],
};

interface NodeCardProps {
  readonly node: PlaygroundNode;
  readonly storeId: number | undefined;
  readonly isHere: boolean;
  /** Whether no other node has a console from which this one could be brought back. */
  readonly isLast: boolean;
  readonly onOrder: (action: PlaygroundAction) => void;
}

function NodeCard({ node: { name, state, address, url }, storeId, isHere, isLast, onOrder }: NodeCardProps) {
  const light = state === 'running' ? 'up' : state === 'killed' ? 'gone' : 'silent';
  return (
    <section class={`card ${light}`} aria-label={name}>
      <h3>
        <span class="light" aria-hidden="true" /> {name}
        {storeId !== undefined && ` (store ${storeId})`} <span class="state">{state}</span>
      </h3>
      <p class="soft">
        {address}
        {isHere && ' · serves this page'}
        {!isHere && hasConsole(state) && (
          <>
            {' · '}
            <a href={`${url}#/playground`}>its console</a>
          </>
        )}
      </p>
      <div class="controls">
        {actions[state].map(([action, title]) => (
          <button
            key={action}
            type="button"
            disabled={isLast && (action === 'kill' || action === 'pause')}
            onClick={() => onOrder(action)}
          >
            {title}
          </button>
        ))}
      </div>
    </section>
  );
}

function hasConsole(state: PlaygroundNode['state']): boolean {
  return state === 'running' || state === 'cut off';
}
