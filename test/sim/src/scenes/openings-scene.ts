import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { SchedulerCore, testSchedulerConfig } from '@flotilla/scheduler';
import { requireEqual, type Scene } from './scene.ts';

const openings = 60;

/**
 * One database is opened again and again, alone or for other processes too, which writes what an earlier release does. A timestamp stands
 * for the worker or the transaction that has begun with it.
 */
export const openingsAloneAndServed: Scene = {
  description: 'a database is opened alone and served in turn, across crashes and jumps of the clock',
  async play({ cluster, random, trace }) {
    const runtime = cluster.world.createRuntime('program');
    const disk = new MemoryDisk();
    const mayLive: number[] = [];
    /** The ticks of the latest openings alone that no served opening has come between. */
    let dead: number[] = [];
    let wasServed = false;
    for (let opening = 0; opening < openings; opening += 1) {
      const isAlone = random.fraction() < 0.6;
      trace.note(isAlone ? 'opened alone' : 'served');
      runtime.clock.jumpWall(random.integer(-10_000, 10_000));
      const engine = new MemoryEngine(disk);
      const core = await cluster.run(SchedulerCore.open({ engine, runtime, config: testSchedulerConfig }));
      const span = isAlone ? core.timestamps.serveAlone() : undefined;
      const own: number[] = [];
      for (let left = random.integer(0, 4); left > 0; left -= 1) {
        await cluster.sleep(random.integer(0, 400));
        own.push((await cluster.run(core.timestamps.allocate())).physical);
      }
      if (span !== undefined) {
        const isDead = (tick: number): boolean => tick >= span.from && tick < span.until;
        requireEqual('the living that are taken for dead', [...mayLive, ...own].filter(isDead), []);
        requireEqual('the dead that are known', dead.filter(isDead), dead);
      }
      if (!isAlone) mayLive.push(...own);
      else if (own.length > 0) dead = wasServed ? own : [...dead, ...own];
      if (own.length > 0) wasServed = !isAlone;
      if (random.fraction() < 0.5) disk.crash();
      else await cluster.run(core.close().then(() => engine.close()));
    }
  },
};
