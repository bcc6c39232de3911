import type { PlaygroundAction, PlaygroundNode, PlaygroundOrder } from '../src/api/playground.ts';
import type { Change } from './change.ts';
import { ChangeButton } from './change-controls.tsx';

type State = PlaygroundNode['state'];

/** What an action has done to its node. */
export const deeds: Readonly<Record<PlaygroundAction, string>> = {
  kill: 'killed',
  start: 'started',
  pause: 'paused',
  resume: 'resumed',
  cutOff: 'cut off',
  rejoin: 'reconnected',
  restart: 'restarted',
};

const faults: readonly {
  readonly action: PlaygroundAction;
  readonly label: string;
  readonly from: readonly State[];
}[] = [
  { action: 'kill', label: 'Kill', from: ['running', 'paused', 'cut off'] },
  { action: 'pause', label: 'Pause', from: ['running'] },
  { action: 'cutOff', label: 'Cut off', from: ['running'] },
  { action: 'restart', label: 'Restart', from: ['running'] },
];

const cures: Readonly<Partial<Record<State, { readonly action: PlaygroundAction; readonly label: string }>>> = {
  killed: { action: 'start', label: 'Start' },
  paused: { action: 'resume', label: 'Resume' },
  'cut off': { action: 'rejoin', label: 'Reconnect' },
};

interface NodeCardProps {
  readonly node: PlaygroundNode;
  readonly title: string;
  readonly isHere: boolean;
  /** Whether no other node has a console from which this one could be brought back. */
  readonly isLast: boolean;
  readonly change: Change<PlaygroundOrder>;
}

/** A node of the playground. No button ever takes the place of another, so a second click does not order something else. */
export function NodeCard({ node: { name, state, address, url }, title, isHere, isLast, change }: NodeCardProps) {
  const light = state === 'running' ? 'up' : state === 'killed' ? 'gone' : 'silent';
  const cure = cures[state];
  return (
    <section class={`card ${light}`} aria-label={title === name ? name : `${title}, process ${name}`}>
      <h3>
        <span class="light" aria-hidden="true" /> {title} <span class="state">{state}</span>
      </h3>
      <div class="controls">
        {faults.map(({ action, from, label }) => {
          const isPossible = from.includes(state) && !(isLast && (action === 'kill' || action === 'pause'));
          // A button that is only marked as disabled keeps the focus.
          return (
            <button
              key={action}
              type="button"
              aria-disabled={!isPossible || change.isUnderWay}
              onClick={({ detail }) => isPossible && detail <= 1 && change.start({ node: name, action })}
            >
              {label}
            </button>
          );
        })}
      </div>
      <div class="controls cure">
        {cure !== undefined && (
          <ChangeButton
            key={cure.action}
            change={change}
            onClick={() => change.start({ node: name, action: cure.action })}
          >
            {cure.label}
          </ChangeButton>
        )}
      </div>
      <p class="soft">
        {address} · process {name}
        <br />
        {isHere ? 'serves this page' : hasConsole(state) && <a href={`${url}#/playground`}>its console</a>}
      </p>
    </section>
  );
}

/** Whether a node in this state answers its browser. */
export function hasConsole(state: State): boolean {
  return state === 'running' || state === 'cut off';
}
