export { queueCollectionPrefix } from '@flotilla/txn-format';
export { PermanentError } from './job-errors.ts';
export { QueueActivity } from './queue-activity.ts';
export type {
  FailedJob,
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
  Queue,
  QueueCalls,
  QueueCounts,
  QueueFactory,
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
export { queueDependencies, type SurveyedQueue, surveyEachQueue, surveyQueues } from './queue-survey.ts';
export { StoredQueue } from './stored-queue.ts';
