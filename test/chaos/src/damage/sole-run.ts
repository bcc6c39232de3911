// A run under `open()` or on a cluster's only node, where nothing can be repaired from elsewhere.
import { dirname, join } from 'node:path';
import { type CheckOutput, isAmong, judgeExport, runCheck } from './check-command.ts';
import { type KeySpace, readEverything, WrongDataError, writeGeneration } from './content.ts';
import type { Outcome, Run } from './run.ts';
import { directoriesOf, type Running, start } from './subject.ts';

/** Damages the store, and compares what it then serves with the right data and with the word of `flotilla check`. */
export async function playSoleRun(run: Run): Promise<Outcome> {
  const directory = directoriesOf(run.place)[0] as string;
  if (run.plan.moment === 'running') await damageWhileRunning(run, directory);
  else await run.damage([directory]);
  const file = join(run.place.root, 'export.backup');
  const report = await runCheck(directory, '--export', file);
  if (!report.isWhole && !report.damage.some((damage) => isNamed(run, damage.file))) {
    throw new Error(`flotilla check names other files: ${JSON.stringify(report.damage)}`);
  }
  await judgeExport(file, report, run.generation);
  const outcome = await startAndRead(run, report);
  if (outcome === 'right' || outcome === 'healed') return outcome;
  if (report.isWhole) throw new Error(`flotilla check calls a directory whole that is ${outcome}`);
  if (report.remedy !== 'export') await acceptLoss(run, directory);
  return outcome;
}

async function damageWhileRunning(run: Run, directory: string): Promise<void> {
  await whileRunning(await start(run.place, run.logger), async ({ db, nodes }) => {
    run.generation += 1;
    await writeGeneration(db, run.generation);
    await run.damage([directory]);
    let failure: Error | undefined;
    void nodes[0]?.failed.then((error) => (failure = error));
    const onRefusal = (_space: KeySpace, _key: unknown, error: Error) => checkRefusal(run, error);
    await readEverything(db, { generation: run.generation, onRefusal }).catch((error: unknown) => {
      if (failure === undefined || error instanceof WrongDataError) throw error;
      checkRefusal(run, failure);
    });
  });
}

async function startAndRead(run: Run, report: CheckOutput): Promise<Outcome> {
  let running: Running;
  try {
    running = await start(run.place, run.logger);
  } catch (error) {
    checkRefusal(run, error as Error);
    return 'refused';
  }
  let outcome: Outcome = report.isWhole ? 'right' : 'healed';
  const onRefusal = (space: KeySpace, key: string | undefined, error: Error): void => {
    checkRefusal(run, error);
    if (!isAmong(report.damage, space, key)) {
      throw new Error(
        `the ${space} key ${key} is refused, and flotilla check calls it whole: ${JSON.stringify(report.damage)}`,
        { cause: error },
      );
    }
    outcome = 'partly refused';
  };
  await whileRunning(running, ({ db }) => readEverything(db, { generation: run.generation, onRefusal }));
  // Damage that touches no key of the run stays, and is not healed.
  return outcome === 'healed' && report.remedy !== 'start' ? 'right' : outcome;
}

async function acceptLoss(run: Run, directory: string): Promise<void> {
  const doubtful = (await runCheck(directory, '--accept-loss')).accepted?.doubtful ?? [];
  await whileRunning(await start(run.place, run.logger), async ({ db }) => {
    await readEverything(db, { generation: run.generation, isDoubtful: (space, key) => isAmong(doubtful, space, key) });
    await db.put('after the loss', 'a write');
  });
}

/** A refusal has a stable code, names the file, and says what to do. */
function checkRefusal(run: Run, error: Error): void {
  const { code = '', message } = error as NodeJS.ErrnoException;
  const hasCode = ['damaged', 'engineCorrupted', 'damagedData'].includes(code);
  if (hasCode && isNamed(run, message) && message.includes('flotilla check')) return;
  throw new Error(`a refusal with the code "${code}" does not name the damage and a remedy`, { cause: error });
}

/** Whether a text names the damaged file, or its database where the file's bytes have gone into others or cannot be told from an end. */
function isNamed({ harm, plan }: Run, text: string): boolean {
  const file = harm?.file ?? '';
  const isExact = plan.zeroedBytes === 0 && plan.moment !== 'running' && plan.kind.startsWith('table');
  return text.includes(isExact ? file : plan.zeroedBytes === 0 ? dirname(file) : join(dirname(file), '..'));
}

async function whileRunning(running: Running, work: (running: Running) => Promise<void>): Promise<void> {
  try {
    await work(running);
  } finally {
    await running.stop();
  }
}
