import { Fragment } from 'preact';
import { useState } from 'preact/hooks';
import type { JobDetail, JobView } from '../src/api/queues.ts';
import { useAnswer } from './answer.ts';
import { useCardFocus } from './card-focus.ts';
import { errorHeadline, valueText } from './job-text.ts';
import { Notice } from './notice.tsx';
import { bytes, moment } from './quantity.ts';
import { Question } from './question.tsx';
import { linkToQueue, type QueuePlace } from './queue-place.ts';
import { post } from './request.ts';

interface JobCardProps {
  readonly place: QueuePlace;
  readonly id: string;
  /** The job is read anew when this changes. */
  readonly round: number;
  readonly onChange: () => void;
}

/** Shows one job with its value and its last error, and offers to retry a failed one. */
export function JobCard({ place, id, round, onChange }: JobCardProps) {
  const answer = useAnswer<JobDetail>('api/queues/job', { queue: place.queue, id }, round);
  const detail = answer instanceof Error ? undefined : answer;
  const [isAsking, setAsking] = useState(false);
  const [news, setNews] = useState('');
  const retry = async (): Promise<void> => {
    setAsking(false);
    await post('api/queues/retry', { queue: place.queue, id }).then(
      () => setNews('The job was returned to its queue.'),
      (error: Error) => setNews(`The retry has failed: ${error.message}`),
    );
    onChange();
  };
  const card = useCardFocus();
  return (
    <section ref={card} tabIndex={-1} class="card job" aria-labelledby="job-title">
      <header>
        <h2 id="job-title">Job {id}</h2>
        <a class="close" href={linkToQueue({ ...place, job: undefined })}>
          Close
        </a>
      </header>
      <Notice role="status" text={answer instanceof Error ? answer.message : news} />
      {detail?.job === null && <p class="soft">The queue has no such job. It may be done, or was removed.</p>}
      {detail?.isEditable && detail.job?.state === 'failed' && (
        <p>
          <button type="button" onClick={() => setAsking(true)}>
            Retry …
          </button>
        </p>
      )}
      {detail?.job && <JobFacts job={detail.job} />}
      {isAsking && (
        <Question
          title="Retry this job?"
          answer="Retry it"
          onAnswer={() => void retry()}
          onCancel={() => setAsking(false)}
        >
          <p>The job returns to its queue with all its attempts, and a worker runs it again.</p>
        </Question>
      )}
    </section>
  );
}

function JobFacts({ job }: { readonly job: JobView }) {
  return (
    <>
      <dl class="facts">
        <dt>State</dt>
        <dd>{job.state}</dd>
        <dt>Since</dt>
        <dd>{moment(job.sinceMs)}</dd>
        {job.dueAtMs !== undefined && (
          <>
            <dt>Due</dt>
            <dd>{moment(job.dueAtMs)}</dd>
          </>
        )}
        <dt>Attempts</dt>
        <dd>{job.attempts}</dd>
      </dl>
      {job.value !== undefined && (
        <>
          <h3>Value ({bytes(job.value.bytes)})</h3>
          <pre>{valueText(job.value)}</pre>
        </>
      )}
      {job.errors.map((error, depth) => (
        <Fragment key={depth}>
          <h3>{depth === 0 ? 'Last error' : 'Caused by'}</h3>
          <p>{errorHeadline(error)}</p>
          {error.stack !== undefined && <pre class="soft">{error.stack}</pre>}
        </Fragment>
      ))}
    </>
  );
}
