import { useRef } from 'preact/hooks';
import type { JobPage, Schedules } from '../src/api/queues.ts';
import { go, useAddress } from './address.ts';
import { Column } from './column.tsx';
import { JobCard } from './job-card.tsx';
import { errorHeadline, valueText } from './job-text.ts';
import { moment, span } from './quantity.ts';
import { jobPageFields, jobStates, linkToQueue, type QueuePlace } from './queue-place.ts';
import { useRead } from './read.ts';
import { View } from './view.tsx';

const everyMs = 3_000;

interface PartProps {
  readonly place: QueuePlace;
}

/** The jobs and the schedules of one queue. */
export function QueueJobs({ place }: PartProps) {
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
        <JobSearch place={place} />
        {place.job !== undefined && <JobCard key={place.job} place={place} id={place.job} everyMs={everyMs} />}
        <JobList place={place} />
      </section>
      <QueueSchedules place={place} />
    </>
  );
}

/** Opens a job by its id, in whatever state and on whatever page it is. */
function JobSearch({ place }: PartProps) {
  const { linkTo } = useAddress(jobPageFields);
  const input = useRef<HTMLInputElement>(null);
  const open = (event: Event): void => {
    event.preventDefault();
    go(linkTo({}, linkToQueue({ ...place, job: input.current?.value })));
  };
  return (
    <form class="controls" onSubmit={open}>
      <label class="search">
        Id of a job
        <input ref={input} type="search" required autocapitalize="off" spellcheck={false} />
      </label>
      <button type="submit">Find</button>
    </form>
  );
}

function JobList({ place }: PartProps) {
  const { view, setView } = useAddress(jobPageFields);
  const cursors = view.after;
  const query = { queue: place.queue, state: place.state, after: cursors.at(-1) };
  const page = useRead<JobPage>('api/queues/jobs', query, { everyMs });
  const next = page.value?.next;
  const isFirst = cursors.length === 0;
  const none = isFirst ? 'There are no such jobs.' : 'No jobs are left on this page.';
  // The buttons stay while the first page loads, so that the one that was pressed keeps the focus.
  const hadPages = useRef(false);
  hadPages.current = !isFirst || (page.value === undefined ? hadPages.current : next !== undefined);
  return (
    <>
      {hadPages.current && (
        <nav class="controls" aria-label="Pages of jobs">
          <button type="button" aria-disabled={isFirst} onClick={() => setView({ after: cursors.slice(0, -1) })}>
            Previous page
          </button>
          <span>Page {cursors.length + 1}</span>
          <button type="button" aria-disabled={!next} onClick={() => next && setView({ after: [...cursors, next] })}>
            Next page
          </button>
        </nav>
      )}
      <View reading={page} what="the jobs">
        {({ jobs }) => (jobs.length === 0 ? <p class="soft">{none}</p> : <JobTable jobs={jobs} place={place} />)}
      </View>
    </>
  );
}

function JobTable({ jobs, place }: PartProps & Pick<JobPage, 'jobs'>) {
  const { linkTo } = useAddress(jobPageFields);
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
                <a href={linkTo({}, linkToQueue({ ...place, job: id }))}>{id}</a>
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

function QueueSchedules({ place }: PartProps) {
  const reading = useRead<Schedules>('api/queues/schedules', { queue: place.queue }, { everyMs });
  return (
    <View reading={reading} what="the schedules">
      {({ schedules }) => schedules.length > 0 && <ScheduleTable place={place} schedules={schedules} />}
    </View>
  );
}

function ScheduleTable({ place, schedules }: PartProps & Schedules) {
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
            {schedules.map(({ cron, lastAtMs, name, nextAtMs, timeZone, value }) => (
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
