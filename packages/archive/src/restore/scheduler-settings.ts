import { flotillapb } from '@flotilla/protocol';
import type { OperatorClient } from '@flotilla/scheduler-client';

/** What operators have told a scheduler, as far as it means something in another cluster. */
export interface SchedulerSettings {
  readonly settings?: readonly flotillapb.Label[] | undefined;
  readonly schedulers?: readonly flotillapb.Label[] | undefined;
}

/** The part of the scheduler's administration that settings are read and changed by. */
export type SettingCalls = Pick<
  OperatorClient,
  'listSettings' | 'changeSettings' | 'listSchedulers' | 'changeScheduler'
>;

const { AddScheduler, PauseScheduler, RemoveScheduler, ResumeScheduler } = flotillapb.SchedulerChange;

/** Gives a new cluster the settings of another. Resolves with the settings that it has changed, as `name=value`. */
export async function applySettings(
  operators: SettingCalls,
  { schedulers = [], settings = [] }: SchedulerSettings,
  signal: AbortSignal,
): Promise<string[]> {
  const present = await operators.listSettings(signal);
  const changes = settings.filter(({ key, value }) =>
    present.some((known) => known.name === key && known.value !== value),
  );
  if (changes.length > 0) await operators.changeSettings(changes, false, signal);
  if (schedulers.length > 0) {
    const before = (await operators.listSchedulers(signal)).map(({ name }) => name);
    for (const type of new Set([...before, ...schedulers.map(({ key }) => key)].filter(isForWholeCluster))) {
      const state = schedulers.find(({ key }) => key === type)?.value;
      if (!before.includes(type)) await operators.changeScheduler({ change: AddScheduler, type }, signal);
      const change = state === undefined ? RemoveScheduler : state === 'paused' ? PauseScheduler : ResumeScheduler;
      await operators.changeScheduler({ change, type }, signal);
    }
  }
  return changes.map(({ key, value }) => `${key}=${value}`);
}

/** The name of any other scheduler goes on with a store or a range. */
export function isForWholeCluster(name: string): boolean {
  return !name.includes(' ');
}
