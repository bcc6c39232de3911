export { QueueActivity } from './queue-activity.ts';
export type {
  FailedJob,
  FailedRange,
  Job,
  JobOptions,
  NewJob,
  Queue,
  QueueCalls,
  QueueCounts,
  QueueFactory,
  QueueWorker,
  TransactionQueue,
  WorkOptions,
} from './queue-calls.ts';
export { queueCollectionPrefix } from './queue-records.ts';
export type { QueueDependencies, QueueOptions } from './queue-store.ts';
export { type SurveyedQueue, surveyQueues } from './queue-survey.ts';
export { StoredQueue } from './stored-queue.ts';
