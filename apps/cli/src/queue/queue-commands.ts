import {
  type CollectionCallOptions,
  type FailedJob,
  type JobStateName,
  type Queue,
  queueCollectionPrefix,
  surveyQueues,
  type TransactionClient,
} from '@flotilla/transaction';
import { type Command, type CommandContext, CommandError, printOk, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { shortDuration } from '../load/progress.ts';
import { TextTable } from '../text-table.ts';
import { errorHeadline, jobReport, jsonLine, timeText, valueText } from './job-text.ts';

interface OfQueue {
  readonly name: string;
}

interface OfJob extends OfQueue {
  readonly id: string;
}

const states = ['waiting', 'delayed', 'active', 'failed'] as const;
const failedPerPage = 256;

/** `queue list [QUEUE]`. One queue needs only the permission to read it. */
export const queueList: Command<Partial<OfQueue>> = async (context, { name }) => {
  const { options, terminal } = context;
  const queues = await withConnection(context, async (connection) => {
    const client = await connection.transactions();
    const limits = limitsOf(context);
    if (name === undefined) return surveyQueues(client, limits);
    const counts = await client.queue(name).survey(limits);
    await requireQueue(client, name, limits);
    return [{ name, ...counts }];
  });
  const table = new TextTable(terminal, ['queue', ...states, 'longest wait'], { freeText: ['queue'] });
  for (const queue of queues) {
    if ('error' in queue) {
      terminal.writeError(`queue ${JSON.stringify(queue.name)} was not read: ${queue.error}\n`);
      continue;
    }
    const wait = queue.waiting === 0 ? '' : shortDuration(queue.oldestWaitingMs / 1_000);
    table.push(queue.name, ...states.map((state) => String(queue[state])), wait);
  }
  if (options.json) await terminal.write(`${JSON.stringify({ queues })}\n`);
  else await terminal.write(queues.length === 0 ? 'there are no queues\n' : table.toString());
  return table.length === queues.length ? exitCode.ok : exitCode.unavailable;
};

/** `queue jobs QUEUE`: a table, or with `--json` a line for each job. */
export const queueJobs: Command<OfQueue & { readonly state?: JobStateName; readonly limit?: number }> = async (
  context,
  { limit, name, state },
) => {
  const { options, terminal } = context;
  const showsDue = state === undefined || state === 'delayed';
  const columns = ['id', 'state', 'attempts', 'since', ...(showsDue ? ['due at'] : []), 'last error'];
  const table = new TextTable(terminal, columns, { freeText: ['last error'] });
  await withQueue(context, name, async (queue, limits, client) => {
    await requireQueue(client, name, limits);
    for await (const { cursor: _cursor, ...job } of queue.list({ ...limits, limit, state })) {
      const error = job.lastError === undefined ? '' : errorHeadline(job.lastError);
      const due = showsDue ? [timeText(job.dueAt)] : [];
      if (options.json) await terminal.write(jsonLine(job));
      else table.push(job.id, job.state, String(job.attempts), timeText(job.since), ...due, error);
    }
  });
  const none = state === undefined ? 'the queue has no jobs' : `the queue has no ${state} jobs`;
  return options.json ? exitCode.ok : printTable(context, table, none);
};

/** `queue show QUEUE ID`. */
export const queueShow: Command<OfJob> = async (context, { id, name }) => {
  const job = await withQueue(context, name, async (queue, limits, client) => {
    const found = await queue.get(id, limits);
    if (found !== undefined) return found;
    await requireQueue(client, name, limits);
    throw new CommandError(`the queue has no job ${JSON.stringify(id)}`, exitCode.notFound);
  });
  await context.terminal.write(context.options.json ? jsonLine(job) : jobReport(job));
  return exitCode.ok;
};

/** `queue schedules [QUEUE]`. One queue needs only the permission to read it. */
export const queueSchedules: Command<Partial<OfQueue>> = async (context, { name }) => {
  const { options, terminal } = context;
  const schedules = await withConnection(context, async (connection) => {
    const client = await connection.transactions();
    const limits = limitsOf(context);
    if (name !== undefined) await requireQueue(client, name, limits);
    const found = [];
    for (const queue of name === undefined ? await client.queues(limits) : [name]) {
      for (const schedule of await client.queue(queue, { values: 'bytes' }).schedules(limits)) {
        found.push({ queue, ...schedule, value: valueText(schedule.value) });
      }
    }
    return found;
  });
  if (options.json) {
    await terminal.write(`${JSON.stringify({ schedules })}\n`);
    return exitCode.ok;
  }
  const columns = ['queue', 'schedule', 'cron', 'time zone', 'next', 'last'];
  const table = new TextTable(terminal, columns, { freeText: ['queue', 'schedule'] });
  for (const { cron, lastAt, name: schedule, nextAt, queue, timeZone } of schedules) {
    table.push(queue, schedule, cron, timeZone, timeText(nextAt), timeText(lastAt));
  }
  return printTable(context, table, 'there are no schedules');
};

/** `queue add QUEUE VALUE`. */
export const queueAdd: Command<
  OfQueue & { readonly value: string; readonly id?: string; readonly delayMs?: number }
> = async (context, { delayMs, id, name, value }) => {
  try {
    JSON.parse(value);
  } catch {
    throw new CommandError('the value is no JSON; a string needs its quotes', exitCode.badData);
  }
  const added = await withQueue(context, name, (queue, limits) =>
    queue.add(Buffer.from(value), { ...limits, delayMs, id }),
  );
  await context.terminal.write(`${context.options.json ? JSON.stringify({ id: added }) : added}\n`);
  return exitCode.ok;
};

/** `queue failed QUEUE`: a table, or with `--json` a line for each job. */
export const queueFailed: Command<OfQueue> = async (context, { name }) => {
  const { options, terminal } = context;
  const table = new TextTable(terminal, ['id', 'attempts', 'failed at', 'error'], { freeText: ['error'] });
  const show = async (job: FailedJob<Uint8Array | undefined>): Promise<void> => {
    if (options.json) await terminal.write(jsonLine(job));
    else table.push(job.id, String(job.attempts), timeText(job.failedAt), job.error);
  };
  await withQueue(context, name, async (queue, limits, client) => {
    await requireQueue(client, name, limits);
    let after: string | undefined;
    do {
      const page = await queue.failed({ ...limits, after, limit: failedPerPage });
      for (const job of page) await show(job);
      after = page[failedPerPage - 1]?.id;
    } while (after !== undefined);
  });
  return options.json ? exitCode.ok : printTable(context, table, 'no job has failed');
};

/** `queue retry QUEUE ID`. */
export const queueRetry: Command<OfJob> = (context, job) => change(context, job, 'retry', 'failed');

/** `queue remove QUEUE ID`. */
export const queueRemove: Command<OfJob> = (context, job) =>
  change(context, job, 'remove', 'waiting, delayed or failed');

async function change(context: CommandContext, { id, name }: OfJob, call: 'retry' | 'remove', kinds: string) {
  await withQueue(context, name, async (queue, limits, client) => {
    if (await queue[call](id, limits)) return;
    await requireQueue(client, name, limits);
    throw new CommandError(`the queue has no ${kinds} job ${JSON.stringify(id)}`, exitCode.notFound);
  });
  return printOk(context);
}

async function printTable({ terminal }: CommandContext, table: TextTable, ifEmpty: string) {
  for (const page of table.length === 0 ? [`${ifEmpty}\n`] : table.pages()) await terminal.write(page);
  return exitCode.ok;
}

function withQueue<Result>(
  context: CommandContext,
  name: string,
  work: (
    queue: Queue<Uint8Array>,
    limits: CollectionCallOptions,
    client: TransactionClient<unknown>,
  ) => Promise<Result>,
): Promise<Result> {
  return withConnection(context, async (connection) => {
    const client = await connection.transactions();
    return work(client.queue(name, { values: 'bytes' }), limitsOf(context), client);
  });
}

/** A queue that has ever had a job keeps a record of its counts. Reading that takes no permission to list queues. */
async function requireQueue(
  client: TransactionClient<unknown>,
  name: string,
  limits: CollectionCallOptions,
): Promise<void> {
  for await (const _key of client.collection(queueCollectionPrefix + name).keys({ limit: 1 }, limits)) return;
  throw new CommandError(`there is no queue ${JSON.stringify(name)}`, exitCode.notFound);
}

function limitsOf({ interrupt, options }: CommandContext): CollectionCallOptions {
  return { signal: interrupt, timeoutMs: options.timeoutMs };
}
