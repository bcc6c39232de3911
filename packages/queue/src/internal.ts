export type { FailedJob, Queue, QueueCalls, QueueFactory } from './queue-calls.ts';
