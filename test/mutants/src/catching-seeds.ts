import { type PathLike, readFileSync, writeFileSync } from 'node:fs';
import { mutants } from './mutants.ts';

const committedFile = new URL('../catching-seeds.json', import.meta.url);

/** The seed that last caught each mutant in its own profile, by the mutant's id. */
export function readCatchingSeeds(file: PathLike = committedFile): Map<string, number> {
  return new Map(Object.entries<number>(JSON.parse(readFileSync(file, 'utf8'))));
}

/** Writes down one seed, and drops the seeds of mutants that no longer exist. */
export function rememberCatchingSeed(mutantId: string, seed: number, file: PathLike = committedFile): void {
  const seeds = readCatchingSeeds(file).set(mutantId, seed);
  const entries = mutants.filter(({ id }) => seeds.has(id)).map(({ id }) => [id, seeds.get(id)]);
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(entries), undefined, 2)}\n`);
}
