import type { OperatorClient } from '@flotilla/scheduler-client';
import * as z from 'zod';
import type { Decisions, SettingPreview, Settings } from '../api/regions.ts';
import { operatorView } from '../region/operator-view.ts';

/** Reads the scheduler's running and finished operators and its recent refusals. Operators that are in `before` keep their times. */
export async function readDecisions(
  client: OperatorClient,
  nowMs: () => number,
  before?: Decisions,
): Promise<Decisions> {
  const [operators, schedulers] = await Promise.all([client.listOperators(), client.listSchedulers()]);
  // Each read would give a slightly different time, and the seconds on the page would jump.
  const known = new Map(before?.operators.map(({ id, beganAtMs }) => [id, beganAtMs]));
  return {
    operators: operators.map((operator) => {
      const view = operatorView(operator, nowMs());
      const beganAtMs = known.get(view.id) ?? 0;
      return Math.abs(beganAtMs - (view.beganAtMs ?? Number.NaN)) < 1_000 ? { ...view, beganAtMs } : view;
    }),
    schedulers: schedulers.map(({ name, isPaused, runCount, idleMs, results }) => {
      return { name, isPaused, runs: runCount, idleMs, results: [...results].reverse() };
    }),
  };
}

/** Every setting of placement. */
export async function readSettings(client: OperatorClient): Promise<Settings> {
  const settings = await client.listSettings();
  return {
    settings: settings.map(({ name, value, defaultValue, description }) => {
      return { name, value, defaultValue, what: description };
    }),
  };
}

/** The schema of a preview request. */
export const settingChange = z.object({ name: z.string().min(1).max(100), value: z.string().max(1_000) });

/**
 * Lists the moves that a change of a setting would cause; nothing is changed.
 *
 * @throws {SchedulerError} with code `invalidArgument` for an invalid value.
 */
export async function previewSetting(
  client: OperatorClient,
  { name, value }: z.infer<typeof settingChange>,
): Promise<SettingPreview> {
  const { moves, hasMore } = await client.changeSettings([{ key: name, value }], true);
  return { moves, hasMore };
}
