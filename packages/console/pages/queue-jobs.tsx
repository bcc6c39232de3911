import { useEffect, useState } from 'preact/hooks';
import type { JobPage, JobView, Schedules } from '../src/api/queues.ts';
import { useAnswer } from './answer.ts';
import { Column } from './column.tsx';
import { JobCard } from './job-card.tsx';
import { errorHeadline, valueText } from './job-text.ts';
import { moment, span } from './quantity.ts';
import { jobStates, linkToQueue, type QueuePlace } from './queue-place.ts';

const readEveryMs = 3_000;

interface PartProps {
  readonly place: QueuePlace;
  /** The part is read anew when this changes. */
  readonly round: number;
}

/** The jobs and the schedules of one queue. */
export function QueueJobs({ place }: { readonly place: QueuePlace }) {
  const [round, setRound] = useState(0);
  const readAnew = (): void => setRound((before) => before + 1);
  useEffect(() => {
    const timer = setInterval(() => document.hidden || readAnew(), readEveryMs);
    return () => clearInterval(timer);
  }, []);
  return (
    <>
      <section aria-labelledby="queue-title" class="queue">
        <h2 id="queue-title">Jobs of {place.queue}</h2>
        <nav class="spaces" aria-label="States">
          {[[undefined, 'All'] as const, ...jobStates].map(([state, title]) => (
            <a
              key={title}
              href={linkToQueue({ queue: place.queue, state })}
              aria-current={state === place.state ? 'true' : undefined}
            >
              {title}
            </a>
          ))}
        </nav>
        {place.job !== undefined && (
          <JobCard key={place.job} place={place} id={place.job} round={round} onChange={readAnew} />
        )}
        <JobList key={place.state ?? ''} place={place} round={round} />
      </section>
      <ScheduleTable place={place} round={round} />
    </>
  );
}

function JobList({ place, round }: PartProps) {
  /** The cursors of the pages that lead to the shown one. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const query = { queue: place.queue, state: place.state, after: cursors.at(-1) };
  const page = useAnswer<JobPage>('api/queues/jobs', query, round);
  if (page === undefined) return <p class="soft">Reading the jobs …</p>;
  if (page instanceof Error) return <p class="notice">The jobs cannot be read: {page.message}</p>;
  const { jobs, next } = page;
  return (
    <>
      {jobs.length === 0 ? <p class="soft">There are no such jobs.</p> : <JobTable jobs={jobs} place={place} />}
      {(cursors.length > 0 || next !== undefined) && (
        <p class="controls">
          <button type="button" disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
            Previous page
          </button>
          <button type="button" disabled={next === undefined} onClick={() => setCursors([...cursors, next as string])}>
            Next page
          </button>
        </p>
      )}
    </>
  );
}

function JobTable({ jobs, place }: { readonly jobs: readonly JobView[]; readonly place: QueuePlace }) {
  return (
    <div class="scroll">
      <table class="jobs">
        <thead>
          <tr>
            <Column title="Job" />
            <Column title="State" />
            <Column title="Attempts" kind="number" />
            <Column title="Since" />
            <Column title="Value" />
            <Column title="Last error" />
          </tr>
        </thead>
        <tbody>
          {jobs.map(({ attempts, dueAtMs, errors: [error], id, sinceMs, state, value }) => (
            <tr key={id} class={id === place.job ? 'chosen' : undefined}>
              <th scope="row">
                <a href={linkToQueue({ ...place, job: id })}>{id}</a>
              </th>
              <td>{dueAtMs === undefined ? state : `${state}, due in ${span(dueAtMs - Date.now())}`}</td>
              <td class="number">{attempts}</td>
              <td title={moment(sinceMs)}>{span(Date.now() - sinceMs)} ago</td>
              <td>{valueText(value)}</td>
              <td>{error && errorHeadline(error)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function ScheduleTable({ place, round }: PartProps) {
  const answer = useAnswer<Schedules>('api/queues/schedules', { queue: place.queue }, round);
  if (answer instanceof Error) return <p class="notice">The schedules cannot be read: {answer.message}</p>;
  if (answer === undefined || answer.schedules.length === 0) return null;
  return (
    <section aria-labelledby="schedules-title" class="queue">
      <h2 id="schedules-title">Schedules of {place.queue}</h2>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls is reached by keyboard. */}
      <div class="scroll" tabIndex={0}>
        <table class="jobs">
          <thead>
            <tr>
              {['Schedule', 'Cron', 'Time zone', 'Next', 'Last', 'Value'].map((title) => (
                <Column key={title} title={title} />
              ))}
            </tr>
          </thead>
          <tbody>
            {answer.schedules.map(({ cron, lastAtMs, name, nextAtMs, timeZone, value }) => (
              <tr key={name}>
                <th scope="row">{name}</th>
                <td>
                  <code>{cron}</code>
                </td>
                <td>{timeZone}</td>
                <td>{nextAtMs === undefined ? 'never' : moment(nextAtMs)}</td>
                <td>{lastAtMs === undefined ? 'never' : moment(lastAtMs)}</td>
                <td>{valueText(value)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p class="soft">The queue's workers add these jobs. While none runs, the next time lies in the past.</p>
    </section>
  );
}
