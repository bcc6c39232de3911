export { playLevelDamage } from './level-damage.ts';
export { playLogDamage } from './log-damage.ts';
export { drawPlan, profiles, type SimulationPlan } from './plan.ts';
export { playSeed } from './play-seed.ts';
export { type SimulationOutcome, simulate } from './simulation.ts';
