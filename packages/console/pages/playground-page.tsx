import { useState } from 'preact/hooks';
import type { Glance } from '../src/api/glance.ts';
import type { Playground, PlaygroundAction, PlaygroundNode } from '../src/api/playground.ts';
import { ConnectionNotice } from './connection-notice.tsx';
import { HealthCard } from './health-card.tsx';
import { useLive } from './live.ts';
import { post } from './request.ts';
import { StoreTable } from './store-table.tsx';

interface Topics {
  readonly playground: Playground;
  readonly glance: Glance;
}

/** The page that injects faults into the nodes of a playground and shows the cluster heal. */
export function PlaygroundPage() {
  const live = useLive<Topics>(['playground', 'glance']);
  const [failure, setFailure] = useState('');
  const { playground, glance } = live.values;
  const order = (node: string, action: PlaygroundAction): void => {
    post('/api/playground', { node, action }).then(
      () => setFailure(''),
      (error: Error) => setFailure(error.message),
    );
  };
  return (
    <>
      <ConnectionNotice live={live} />
      <p>Take a node away, and watch the others go on. What clients were told is written stays written.</p>
      <p role="alert" class={failure === '' ? 'notice hidden' : 'notice'}>
        {failure}
      </p>
      <div class="cards">
        {playground?.nodes.map((node) => (
          <NodeCard
            key={node.name}
            node={node}
            isHere={node.name === playground.here}
            onOrder={(action) => order(node.name, action)}
          />
        ))}
      </div>
      {glance !== undefined && (
        <>
          <h2>What this node sees</h2>
          <HealthCard glance={glance} />
          <StoreTable stores={glance.stores} />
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
  readonly isHere: boolean;
  readonly onOrder: (action: PlaygroundAction) => void;
}

function NodeCard({ node: { name, state, address, url }, isHere, onOrder }: NodeCardProps) {
  const isAnswering = state === 'running' || state === 'cut off';
  const light = state === 'running' ? 'up' : state === 'killed' ? 'gone' : 'silent';
  return (
    <section class={`card ${light}`} aria-label={name}>
      <h3>
        <span class="light" aria-hidden="true" /> {name} <span class="state">{state}</span>
      </h3>
      <p class="soft">
        {address}
        {isHere && ' · you look through this one; without it, go on in the console of another'}
        {!isHere && isAnswering && (
          <>
            {' · '}
            <a href={`${url}#/playground`}>its console</a>
          </>
        )}
      </p>
      <div class="controls">
        {actions[state].map(([action, title]) => (
          <button key={action} type="button" onClick={() => onOrder(action)}>
            {title}
          </button>
        ))}
      </div>
    </section>
  );
}
