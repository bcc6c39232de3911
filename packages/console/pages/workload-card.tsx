import { useEffect } from 'preact/hooks';
import type { PlaygroundEvent, PlaygroundWorkload } from '../src/api/playground.ts';
import { useChange } from './change.ts';
import { ChangeButton, ChangeNotice } from './change-controls.tsx';
import { deeds } from './node-card.tsx';
import { clock, delay, span, whole } from './quantity.ts';
import { post } from './request.ts';

interface WorkloadCardProps {
  readonly workload: PlaygroundWorkload;
  /** What the page calls a node. */
  readonly titleOf: (node: string) => string;
}

/** The playground's own writes, which begin when this card is first shown: how many there are, and how long each fault held them up. */
export function WorkloadCard({ workload, titleOf }: WorkloadCardProps) {
  const { state, acknowledged, readBack, lost, failure, events } = workload;
  // The card itself shows the outcome.
  const change = useChange({
    send: (isRunning: boolean) => post('api/playground/workload', { isRunning }),
    done: () => '',
  });
  useEffect(() => {
    if (state === 'not begun') change.start(true);
  }, [state]);
  return (
    <section class="card workload" aria-labelledby="workload-title">
      <header>
        <h2 id="workload-title">Writes</h2>
        <ChangeButton change={change} onClick={() => change.start(state !== 'running')}>
          {state === 'running' ? 'Stop writing' : 'Write'}
        </ChangeButton>
      </header>
      <ChangeNotice change={change} />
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
              <span class="soft">{clock(event.atMs)}</span> {causeOf(event, titleOf)}: <strong>{pauseOf(event)}</strong>
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

function causeOf({ order }: PlaygroundEvent, titleOf: WorkloadCardProps['titleOf']): string {
  return order === undefined ? 'Without an order from here' : `${titleOf(order.node)} ${deeds[order.action]}`;
}

function pauseOf({ isWaiting, pauseMs }: PlaygroundEvent): string {
  if (isWaiting) return `writes have waited for ${span(pauseMs)}`;
  return pauseMs === 0 ? 'no pause of its own' : `the longest pause was ${delay(pauseMs)}`;
}
