import type { OperatorClient } from '@flotilla/scheduler-client';
import { shellWord } from '@flotilla/transaction';
import * as z from 'zod';
import type { Decisions, OperatorView, SettingPreview, Settings } from '../api/regions.ts';
import { operatorView } from './operator-view.ts';
import { readableSentence } from './readable-sentence.ts';

/** As many as a scheduler remembers. */
const mostOperators = 1_024;

/**
 * Reads the scheduler's running and finished operators and its recent refusals. A new leader of the scheduler knows no earlier
 * operator, so those of `before` stay in the list.
 */
export async function readDecisions(
  client: OperatorClient,
  nowMs: () => number,
  before?: Decisions,
): Promise<Decisions> {
  const [[{ ledForMs, operators }, atMs], schedulers] = await Promise.all([
    client.operatorHistory().then((history) => [history, nowMs()] as const),
    client.listSchedulers(),
  ]);
  const earlier = new Map(before?.operators.map((operator) => [operator.id, operator]));
  const told = operators.map((operator) => {
    const view = operatorView(operator, atMs);
    return { ...view, beganAtMs: steady(view.beganAtMs, earlier.get(view.id)?.beganAtMs) };
  });
  for (const { id } of told) earlier.delete(id);
  const forgotten = [...earlier.values()]
    .slice(0, Math.max(0, mostOperators - told.length))
    .map((view): OperatorView => (view.state === 'running' ? { ...view, state: 'unknown' } : view));
  return {
    operators: [...told, ...forgotten],
    schedulers: schedulers.map(({ name, isPaused, runCount, idleMs, results }) => {
      return { name, isPaused, runs: runCount, idleMs, results: results.map(readableSentence).reverse() };
    }),
    ledSinceMs: steady(ledForMs === 0 ? undefined : atMs - ledForMs, before?.ledSinceMs),
  };
}

/** Each read gives a slightly different time, with which the seconds on the page would jump. */
function steady(atMs: number | undefined, beforeMs: number | undefined): number | undefined {
  return atMs !== undefined && beforeMs !== undefined && Math.abs(atMs - beforeMs) < 1_000 ? beforeMs : atMs;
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
  return { moves: moves.map(readableSentence), hasMore, command: `flotilla scheduler set ${name}=${shellWord(value)}` };
}
