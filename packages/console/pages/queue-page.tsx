import type { Queues } from '../src/api/queues.ts';
import { Column } from './column.tsx';
import { ConnectionNotice } from './connection-notice.tsx';
import { useLive } from './live.ts';
import { whole } from './quantity.ts';

const columns = [
  ['waiting', 'Waiting'],
  ['delayed', 'Delayed'],
  ['active', 'Active'],
  ['failed', 'Failed'],
] as const;

/** The page with the counts of all queues. */
export function QueuePage() {
  const live = useLive<{ readonly queues: Queues }>(['queues']);
  const queues = live.values.queues?.queues;
  return (
    <>
      <ConnectionNotice live={live} />
      {queues === undefined && <p class="soft">Asking the cluster …</p>}
      {queues?.length === 0 && (
        <p class="soft">
          There are no queues. A program makes one with <code>db.queue(name).add(value)</code>.
        </p>
      )}
      {queues !== undefined && queues.length > 0 && <QueueTable queues={queues} />}
    </>
  );
}

function QueueTable({ queues }: Queues) {
  return (
    <section aria-labelledby="jobs-title">
      <h2 id="jobs-title">Jobs</h2>
      <div class="scroll">
        <table class="queues">
          <thead>
            <tr>
              <Column title="Queue" />
              {columns.map(([state, title]) => (
                <Column key={state} title={title} kind="number" />
              ))}
            </tr>
          </thead>
          <tbody>
            {queues.map((queue) => (
              <tr key={queue.name}>
                <th scope="row">{queue.name}</th>
                {'error' in queue ? (
                  <td colSpan={columns.length}>Not read: {queue.error}</td>
                ) : (
                  columns.map(([state, title]) => (
                    <td key={state} class="number" data-label={title}>
                      {whole(queue[state])}
                    </td>
                  ))
                )}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p class="soft">
        <code>flotilla queue failed NAME</code> lists the failed jobs of a queue with their errors, and{' '}
        <code>flotilla queue retry NAME ID</code> returns one.
      </p>
    </section>
  );
}
