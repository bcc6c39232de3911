export type { FailedJob, Queue, QueueCalls, QueueFactory } from './queue-calls.ts';
export { queueDependencies, surveyEachQueue } from './queue-survey.ts';
