import { readCatchingSeeds } from '../../mutants/dist/catching-seeds.js';
import { mutants } from '../../mutants/dist/mutants.js';

const catchingSeeds = readCatchingSeeds();

/** Each planted bug with its profile and the seed that has caught it there, if one is remembered. */
export const plantedBugs = mutants.map(({ id, profile }) => ({ id, profile, seed: catchingSeeds.get(id) }));

/** The first `count` seeds of a profile and all that have caught a planted bug in it, each once and in rising order. */
export function seedsToPlay(profile: string, count: number): number[] {
  const first = Array.from({ length: count }, (_, index) => index + 1);
  const remembered = plantedBugs.flatMap((bug) => (bug.profile === profile ? (bug.seed ?? []) : []));
  return [...new Set([...first, ...remembered])].sort((left, right) => left - right);
}
