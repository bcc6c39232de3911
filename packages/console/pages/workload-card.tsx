import { useEffect } from 'preact/hooks';
import type { PlaygroundAction, PlaygroundEvent, PlaygroundWorkload } from '../src/api/playground.ts';
import { clock, delay, span, whole } from './quantity.ts';

interface WorkloadCardProps {
  readonly workload: PlaygroundWorkload;
  readonly onOrder: (isRunning: boolean) => void;
}

/** The playground's own writes, which begin when this card is first shown: how many there are, and how long each fault held them up. */
export function WorkloadCard({ workload, onOrder }: WorkloadCardProps) {
  const { state, acknowledged, readBack, lost, failure, events } = workload;
  useEffect(() => {
    if (state === 'not begun') onOrder(true);
  }, [state]);
  return (
    <section class="card workload" aria-labelledby="workload-title">
      <header>
        <h2 id="workload-title">Writes</h2>
        <button type="button" onClick={() => onOrder(state !== 'running')}>
          {state === 'running' ? 'Stop writing' : 'Write'}
        </button>
      </header>
      <ul class="counts">
        <li>
          <b>{whole(acknowledged)}</b> acknowledged
        </li>
        <li>
          <b>{whole(readBack)}</b> read back
        </li>
        <li class={lost > 0 ? 'danger' : undefined}>
          <b>{whole(lost)}</b> lost
        </li>
      </ul>
      <p class="soft">
        The playground writes one key after the other into the collection “playground”, and reads each back for two
        minutes. The keys expire after an hour.
      </p>
      {failure !== '' && <p>The last write failed: {failure}</p>}
      {events.length > 0 && (
        <ul class="versions">
          {events.map((event) => (
            <li key={event.atMs}>
              <span class="soft">{clock(event.atMs)}</span> {causeOf(event)}: <strong>{pauseOf(event)}</strong>
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

const deeds: Readonly<Record<PlaygroundAction, string>> = {
  kill: 'killed',
  start: 'started',
  pause: 'paused',
  resume: 'resumed',
  cutOff: 'cut off',
  rejoin: 'reconnected',
  restart: 'restarted',
};

function causeOf({ order }: PlaygroundEvent): string {
  return order === undefined ? 'Without an order from here' : `${order.node} ${deeds[order.action]}`;
}

function pauseOf({ isWaiting, pauseMs }: PlaygroundEvent): string {
  if (isWaiting) return `writes have waited for ${span(pauseMs)}`;
  return pauseMs === 0 ? 'no pause of its own' : `the longest pause was ${delay(pauseMs)}`;
}
