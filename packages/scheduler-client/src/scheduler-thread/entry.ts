import { parentPort, workerData } from 'node:worker_threads';
import { assert, createSystemRuntime } from '@flotilla/runtime';
import { withCertificates } from '@flotilla/security';
import { SchedulerThreadHandler } from './handler.ts';
import type { FromSchedulerThread, SchedulerThreadData, ToSchedulerThread } from './message.ts';
import { createThreadLogger } from './thread-logger.ts';

assert(parentPort !== null, 'the entry of the scheduler thread runs in a worker thread');
const port = parentPort;
const data = workerData as SchedulerThreadData;
const post = (message: FromSchedulerThread): void => port.postMessage(message);
const logger = createThreadLogger(data.logLevel, post);

const runtime = await withCertificates(createSystemRuntime({ logger }), data.certificates);
const handler = new SchedulerThreadHandler({ data, runtime, post });
port.on('message', (message: ToSchedulerThread) => handler.handle(message));
// Not caught: a rejection ends the thread with its reason, which is how it reaches the owner.
void handler.start();
