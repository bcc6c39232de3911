import {
  type CollectionCallOptions,
  type FailedJob,
  type Queue,
  queueCollectionPrefix,
  structuredText,
  surveyQueues,
  type WholeTransactionClient,
} from '@flotilla/transaction';
import { type Command, type CommandContext, CommandError, printOk, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { TextTable } from '../text-table.ts';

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
    const [client, limits] = [await connection.transactions(), limitsOf(context)];
    if (name === undefined) return surveyQueues(client, limits);
    const counts = await client.queue(name).counts(limits);
    await requireQueue(client, name, limits);
    return [{ name, ...counts }];
  });
  const table = new TextTable(terminal, ['queue', ...states], { freeText: ['queue'] });
  for (const queue of queues) {
    if ('error' in queue) terminal.writeError(`queue ${JSON.stringify(queue.name)} was not read: ${queue.error}\n`);
    else table.push(queue.name, ...states.map((state) => String(queue[state])));
  }
  if (options.json) await terminal.write(`${JSON.stringify({ queues })}\n`);
  else await terminal.write(queues.length === 0 ? 'there are no queues\n' : table.toString());
  return table.length === queues.length ? exitCode.ok : exitCode.unavailable;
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
  const show = async ({ value, ...job }: FailedJob<Uint8Array | undefined>): Promise<void> => {
    const text = value && (structuredText(value) ?? Buffer.from(value).toString());
    if (options.json) await terminal.write(`${JSON.stringify({ ...job, value: text })}\n`);
    else table.push(job.id, String(job.attempts), `${job.failedAt.toISOString().slice(0, 19)}Z`, job.error);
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
  if (options.json) return exitCode.ok;
  for (const page of table.length === 0 ? ['no job has failed\n'] : table.pages()) await terminal.write(page);
  return exitCode.ok;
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

function withQueue<Result>(
  context: CommandContext,
  name: string,
  work: (
    queue: Queue<Uint8Array>,
    limits: CollectionCallOptions,
    client: WholeTransactionClient<unknown>,
  ) => Promise<Result>,
): Promise<Result> {
  return withConnection(context, async (connection) => {
    const client = await connection.transactions();
    return work(client.queue(name, { values: 'bytes' }), limitsOf(context), client);
  });
}

/** A queue that has ever had a job keeps a record of its counts. Reading that takes no permission to list queues. */
async function requireQueue(
  client: WholeTransactionClient<unknown>,
  name: string,
  limits: CollectionCallOptions,
): Promise<void> {
  for await (const _key of client.collection(queueCollectionPrefix + name).keys({ limit: 1 }, limits)) return;
  throw new CommandError(`there is no queue ${JSON.stringify(name)}`, exitCode.notFound);
}

function limitsOf({ interrupt, options }: CommandContext): CollectionCallOptions {
  return { signal: interrupt, timeoutMs: options.timeoutMs };
}
