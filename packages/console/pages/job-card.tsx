import { Fragment } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { JobDetail, JobRemoved, JobView } from '../src/api/queues.ts';
import { useAddress } from './address.ts';
import { useCardFocus } from './card-focus.ts';
import { useChange } from './change.ts';
import { ChangeDialog } from './change-controls.tsx';
import { errorHeadline, valueText } from './job-text.ts';
import { Notice } from './notice.tsx';
import { announce } from './outcome.tsx';
import { bytes, moment } from './quantity.ts';
import { jobPageFields, linkToQueue, type QueuePlace } from './queue-place.ts';
import { useRead } from './read.ts';
import { post } from './request.ts';
import { View } from './view.tsx';

interface JobCardProps {
  readonly place: QueuePlace;
  readonly id: string;
  readonly everyMs: number;
}

const actions = {
  retry: {
    title: 'Retry this job?',
    confirm: 'Retry it',
    effect: 'returns to its queue with all its attempts, and a worker runs it again.',
    done: 'The job was returned to its queue.',
    ifGone: 'The job was retried, and has left the queue since. Either a worker has finished it, or it was removed.',
  },
  remove: {
    title: 'Remove this job?',
    confirm: 'Remove it',
    effect: 'is deleted with its value, and no worker will run it. This cannot be undone.',
    done: 'The job was removed.',
    ifGone: 'The queue no longer holds this job.',
  },
};

const replacementRemoved =
  'A worker has taken the job meanwhile, and goes on with it. Only the job that was to replace it was removed.';

/** An action, with the job as it was shown when the user chose the action. */
interface JobAction {
  readonly name: keyof typeof actions;
  readonly job: JobView;
}

/** Shows one job with its value and its last error, and offers to retry or to remove it. */
export function JobCard({ place, id, everyMs }: JobCardProps) {
  const { queue } = place;
  const detail = useRead<JobDetail>('api/queues/job', { queue, id }, { everyMs });
  const [asked, setAsked] = useState<JobAction | undefined>(undefined);
  const [made, setMade] = useState<JobAction | undefined>(undefined);
  const change = useChange({
    send: ({ name }: JobAction) => post<JobRemoved>(`api/queues/${name}`, { queue, id }),
    done: ({ isStillRunning }, { name }) => (isStillRunning ? replacementRemoved : actions[name].done),
    onDone: (_answer, action) => {
      setAsked(undefined);
      setMade(action);
    },
  });
  const now = detail.value?.job;
  const hasFailedAgain = made?.name === 'retry' && now?.state === 'failed' && now.sinceMs !== made.job.sinceMs;
  useEffect(() => {
    // The message about the retry would stand beside the new failure.
    if (hasFailedAgain) announce();
  }, [hasFailedAgain]);
  const ifGone = made ? actions[made.name].ifGone : 'The queue has no such job. It may be done, or was removed.';
  const card = useCardFocus();
  const { linkTo } = useAddress(jobPageFields);
  return (
    <section ref={card} tabIndex={-1} class="card job" aria-labelledby="job-title">
      <header>
        <h2 id="job-title">Job {id}</h2>
        <a class="close" href={linkTo({}, linkToQueue({ ...place, job: undefined }))}>
          Close
        </a>
      </header>
      <Notice role="status" tone="trouble" text={hasFailedAgain ? 'The job was retried, and has failed again.' : ''} />
      <View reading={detail} what="the job">
        {({ job, isEditable }) =>
          job === null ? (
            <p class="soft">{ifGone}</p>
          ) : (
            <>
              {isEditable && <JobButtons job={job} onChoose={setAsked} />}
              <JobFacts job={job} />
            </>
          )
        }
      </View>
      {asked !== undefined && (
        <ChangeDialog
          change={change}
          title={actions[asked.name].title}
          confirm={actions[asked.name].confirm}
          onConfirm={() => change.start(asked)}
          onClose={() => setAsked(undefined)}
        >
          <p>
            The {asked.job.state} job <code>{id}</code> {actions[asked.name].effect}
          </p>
        </ChangeDialog>
      )}
    </section>
  );
}

function JobButtons({ job, onChoose }: { readonly job: JobView; readonly onChoose: (action: JobAction) => void }) {
  if (job.state === 'done') return null;
  if (job.state === 'active') return <p class="soft">A job cannot be removed while a worker runs it.</p>;
  return (
    <p class="controls">
      {job.state === 'failed' && (
        <button key="retry" type="button" onClick={() => onChoose({ name: 'retry', job })}>
          Retry …
        </button>
      )}
      <button key="remove" type="button" class="danger" onClick={() => onChoose({ name: 'remove', job })}>
        Remove …
      </button>
    </p>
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
