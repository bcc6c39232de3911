export { queueCollectionPrefix } from '@flotilla/txn-format';
export { PermanentError } from './job-errors.ts';
export { QueueActivity } from './queue-activity.ts';
export type {
  FailedRange,
  Job,
  JobError,
  JobInfo,
  JobList,
  JobOptions,
  JobRange,
  JobStateName,
  ListedJob,
  NewJob,
  Queue as ClearableQueue,
  QueueCounts,
  QueueSurvey,
  QueueWorker,
  Rate,
  RunningJob,
  Schedule,
  ScheduleTimes,
  TransactionQueue,
  WorkOptions,
} from './queue-calls.ts';
export type { QueueDependencies, QueueOptions } from './queue-store.ts';
export { type SurveyedQueue, surveyQueues } from './queue-survey.ts';
export type {
  FailedJob,
  Queue,
  QueueCalls,
  QueueFactory,
  WholeFailedJob,
  WholeQueue,
  WholeQueueCalls,
  WholeQueueFactory,
} from './released.ts';
export { StoredQueue } from './stored-queue.ts';
