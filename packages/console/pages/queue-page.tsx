import type { Queues } from '../src/api/queues.ts';
import { Column } from './column.tsx';
import { useLive } from './live.ts';
import type { PageProps } from './page.ts';
import { span, whole } from './quantity.ts';
import { QueueJobs } from './queue-jobs.tsx';
import { jobStates, linkToQueue, queuePlaceOf } from './queue-place.ts';
import { View } from './view.tsx';

/** The page with the counts of all queues, or with the counts, jobs and schedules of one. */
export function QueuePage({ rest }: PageProps) {
  const place = queuePlaceOf(rest);
  const live = useLive<{ readonly queues: Queues }>(['queues']);
  if (place === undefined) {
    return (
      <View reading={live.of('queues')} what="the queues">
        {({ queues }) => (queues.length === 0 ? <NoQueues /> : <QueueTable queues={queues} />)}
      </View>
    );
  }
  return (
    <>
      <p>
        <a href="#/queues">All queues</a>
      </p>
      <View reading={live.of('queues')} what="the counts">
        {({ queues }) => {
          const own = queues.filter(({ name }) => name === place.queue);
          return own.length > 0 ? <QueueTable queues={own} /> : <UnknownQueue name={place.queue} />;
        }}
      </View>
      <QueueJobs key={place.queue} place={place} />
    </>
  );
}

function NoQueues() {
  return (
    <p class="soft">
      There are no queues. A program makes one with <code>db.queue(name).add(value)</code>.
    </p>
  );
}

function UnknownQueue({ name }: { readonly name: string }) {
  return <p class="notice">There is no queue named “{name}”. A queue appears with its first job or schedule.</p>;
}

function QueueTable({ queues }: Queues) {
  return (
    <div class="scroll">
      <table class="queues" aria-label="Counts of jobs">
        <thead>
          <tr>
            <Column title="Queue" />
            {jobStates.map(([state, title]) => (
              <Column key={state} title={title} kind="number" />
            ))}
            <Column title="Longest wait" kind="number wait" />
          </tr>
        </thead>
        <tbody>
          {queues.map((queue) => (
            <tr key={queue.name}>
              <th scope="row">
                <a href={linkToQueue({ queue: queue.name })}>{queue.name}</a>
              </th>
              {'error' in queue ? (
                <td colSpan={jobStates.length + 1}>Not read: {queue.error}</td>
              ) : (
                <>
                  {jobStates.map(([state, title]) => (
                    <td key={state} class="number" data-label={title}>
                      {queue[state] === 0 ? (
                        '0'
                      ) : (
                        <a href={linkToQueue({ queue: queue.name, state })}>{whole(queue[state])}</a>
                      )}
                    </td>
                  ))}
                  <td class="number wait">{queue.waiting === 0 ? '–' : span(queue.oldestWaitingMs ?? 0)}</td>
                </>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
