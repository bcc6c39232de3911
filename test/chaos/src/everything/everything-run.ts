import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSeededRandom, type Runtime } from '@flotilla/runtime';
import {
  describeEverythingPlan,
  disturbClocks,
  drawEverythingPlan,
  type EverythingPlan,
  rushPeriodOf,
  Workload,
} from '@flotilla/sim/everything';
import { importPackage } from '../package-under-test.ts';
import type { EverythingOptions, StageName } from './everything-options.ts';
import { clientOf, openStage, planOn } from './real-stages.ts';
import { WrongClock } from './wrong-clock.ts';

const callsPerSecond: Record<StageName, number> = { memory: 600, disk: 400, cluster: 150 };
/** A busy machine may slow any call down. So a call is late here only if it runs into its timeout. */
const patience = { soonMs: Number.POSITIVE_INFINITY, lockTtlMs: 3_000 };
/** The time of an archive's mark may be off by the time that its timestamp has been on its way. */
const archiveSlackMs = 500;

/** Resolves with whether every seed has passed. */
export async function runEverything(
  { from, seconds, seeds, stages }: EverythingOptions,
  runtime: Runtime,
  say: (line: string) => void,
): Promise<boolean> {
  let failed = 0;
  for (const name of stages) {
    for (let seed = from; seed < from + seeds; seed += 1) {
      const plan = planOn(name, drawEverythingPlan(seed));
      const directory = await mkdtemp(join(tmpdir(), 'flotilla-everything-'));
      try {
        const counts = await play(plan, { name, directory, busyMs: 1_000 * seconds, runtime });
        say(
          `ok: seed ${seed} on ${name}: ${Object.entries(counts)
            .map(([what, count]) => `${count} ${what}`)
            .join(', ')}`,
        );
        await rm(directory, { recursive: true });
      } catch (error) {
        failed += 1;
        say(`FAILED: seed ${seed} on ${name}: ${describeEverythingPlan(plan)}\n${(error as Error).stack}`);
        say(
          `logs and data are kept in ${directory}; the same plan again: npm run chaos -- everything --on ${name} --from ${seed} --seeds 1`,
        );
      }
    }
  }
  say(`${stages.length * seeds - failed} passed, ${failed} failed`);
  return failed === 0;
}

interface Setting {
  readonly name: StageName;
  readonly directory: string;
  readonly busyMs: number;
  readonly runtime: Runtime;
}

async function play(
  plan: EverythingPlan,
  { busyMs, directory, name, runtime }: Setting,
): Promise<Record<string, number>> {
  using clock = new WrongClock(join(directory, 'clock.json'));
  const archive = plan.features.has('archive') ? join(directory, 'archive') : undefined;
  await using stage = await openStage(name, { archive, clock, directory, runtime });
  const workload = new Workload(plan, stage);
  await workload.prepare();
  const random = createSeededRandom(plan.seed);
  const [beganMs, beganAt] = [stage.nowMs(), Date.now()];
  const isOver = (): boolean => stage.nowMs() > beganMs + busyMs;
  const harm = async (): Promise<void> => {
    const end = workload.scene.history.beginOutage('calm');
    while (!isOver()) {
      await stage.timers.sleep(random.integer(100, 1_000));
      await stage.harm?.(random);
    }
    end(stage.recoveryMs);
  };
  await Promise.all([
    workload.play(isOver, rushPeriodOf(plan, busyMs, (callsPerSecond[name] * busyMs) / 1_000)),
    disturbClocks(plan.clocks, clock, random.fork('clocks'), stage.timers, isOver),
    plan.hasFaults && harm(),
  ]);
  await workload.finish();
  const hasTrueClocks = plan.clocks === 'true';
  if (archive !== undefined) {
    const completedMs = stage.nowMs();
    await stage.completeArchive();
    await readRestored(workload, archive, undefined, [completedMs, Number.POSITIVE_INFINITY]);
    const afterMs = random.integer(archiveSlackMs, Math.max(busyMs, archiveSlackMs + 1));
    const window = [beganMs + afterMs - archiveSlackMs, beganMs + afterMs + archiveSlackMs] as const;
    if (hasTrueClocks) await readRestored(workload, archive, new Date(beganAt + afterMs), window);
  }
  return workload.judge({ ...patience, hasTrueClocks });
}

async function readRestored(
  workload: Workload,
  archive: string,
  at: Date | undefined,
  [fromMs, toMs]: readonly [number, number],
): Promise<void> {
  const { open, restore } = await importPackage();
  const directory = `${archive}-restored`;
  await restore(archive, directory, { at });
  const database = await open(directory);
  await workload.readRestored(clientOf('restored', database).database, fromMs, toMs).finally(() => database.close());
  await rm(directory, { recursive: true });
}
