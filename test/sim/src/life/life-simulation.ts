import { EventTrace } from '../event-trace.ts';
import type { SimulationOutcome } from '../simulation.ts';
import { describeFailure } from '../violation-error.ts';
import { type LifeAction, LifeModel, lifeActions } from './life-model.ts';
import { scanReusedRegions } from './reused-regions.ts';
import { SimulatedDriver } from './simulated-driver.ts';

const lifeLimitMs = 7_200_000;

/** The action that a seed of the profile `life` begins with, so that a few seeds have every action. */
export function firstActionOf(seed: number): LifeAction {
  return lifeActions[seed % lifeActions.length]!;
}

/** Every life grows to five nodes and shrinks again. `undefined` stands for an action that is drawn. */
function actionsOf(seed: number): readonly (LifeAction | undefined)[] {
  return [firstActionOf(seed), 'grow to five', undefined, 'shrink to three'];
}

/** Plays one seed of the profile `life`. A violation becomes part of the outcome; the promise does not reject. */
export async function simulateLife(seed: number, driver = new SimulatedDriver(seed)): Promise<SimulationOutcome> {
  const { cluster, scheduler } = driver;
  const trace = new EventTrace(() => cluster.world.nowMs);
  let model: LifeModel | undefined;
  const live = async (): Promise<void> => {
    model = await LifeModel.found(driver, cluster.world.random.fork('life'), (line) => trace.note(line));
    for (const action of actionsOf(seed)) await model.act(action);
    await model.settle();
    await model.sicken(driver);
    await model.stopAsPlanned(driver);
  };
  let message = await cluster.run(live(), lifeLimitMs).then(() => undefined, describeFailure);
  if (firstActionOf(seed) === 'restore') message ??= await scanReusedRegions(seed);
  return {
    ...cluster.coverage,
    seed,
    traceHash: trace.hash,
    virtualMs: cluster.world.nowMs,
    operations: model?.operations ?? 0,
    regions: scheduler.regions().length,
    failure: message === undefined ? undefined : { message, tail: trace.tail() },
    history: undefined,
    elleHistory: undefined,
  };
}
