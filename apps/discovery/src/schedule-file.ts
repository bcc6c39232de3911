import { readFile } from 'node:fs/promises';
import type { AppSchedule, DiscoveryNode } from '@flotilla/discovery/server';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import * as z from 'zod';
import { StartError } from './start-error.ts';

const name = z.string({ error: 'expected a name' }).min(1, { error: 'expected a name' });
const weight = z.number({ error: 'expected a whole number' }).int({ error: 'expected a whole number' }).min(0);

/** The schema of a zone schedule, in the protocol's format. */
const schedule = z
  .strictObject({
    app_id: name,
    env: name,
    clients: z.record(name, z.strictObject({ zones: z.record(name, z.strictObject({ weight })) })),
    remark: z.string().default(''),
  })
  .transform(({ app_id: appid, ...others }): AppSchedule => ({ appid, ...others }));
const schedules = z.array(schedule, { error: 'expected a list' });

/** The interval at which the file is polled: some file systems, such as those of containers, send no change events. */
const lookEveryMs = 2_000;

/** A file of schedules as it was read. */
export interface ScheduleFile {
  readonly path: string;
  readonly text: string;
  readonly schedules: readonly AppSchedule[];
}

/** @throws {StartError} when the file cannot be read, or is wrong. */
export async function readSchedules(path: string): Promise<ScheduleFile> {
  const text = await readText(path).catch((cause: Error) => refuse(path, cause.message));
  return { path, text, schedules: parseSchedules(text, path) };
}

/**
 * Hands a node the schedules of a file, and again whenever the file has changed. A file that is wrong then changes nothing, and the log
 * says why.
 */
export function followSchedules(
  first: ScheduleFile,
  node: Pick<DiscoveryNode, 'schedule'>,
  { logger, timers }: Pick<Runtime, 'logger' | 'timers'>,
): TimerHandle {
  const { path } = first;
  let { text } = first;
  const look = async (): Promise<void> => {
    const now = await readText(path);
    if (now === text) return;
    text = now;
    node.schedule(parseSchedules(now, path));
    logger.info('callers spread over zones in another way from now on', { path });
  };
  node.schedule(first.schedules);
  return timers.every(lookEveryMs, () => {
    look().catch((error: Error) => logger.warn('callers spread over zones as before', { reason: error.message }));
  });
}

/** The decoder drops a byte order mark. */
async function readText(path: string): Promise<string> {
  return new TextDecoder('utf-8', { fatal: true }).decode(await readFile(path));
}

function parseSchedules(text: string, path: string): readonly AppSchedule[] {
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch (error) {
    return refuse(path, (error as Error).message);
  }
  const parsed = schedules.safeParse(content);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  return refuse(path, `${issue?.path.join('.') || 'the file'}: ${issue?.message}`);
}

function refuse(path: string, reason: string): never {
  throw new StartError('invalidOptions', `cannot use the schedules of ${path}: ${reason}`);
}
