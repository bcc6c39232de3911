import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Notes one check, with what has failed of it. */
export type Judge = (failures: readonly string[]) => void;

/** Gives a run a directory, which is kept if a check fails, and ends it with the line `N passed, M failed`. Resolves with whether all passed. */
export async function withVerdict(
  say: (line: string) => void,
  run: (directory: string, judge: Judge) => Promise<void>,
): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-availability-'));
  const checks: (readonly string[])[] = [];
  await run(directory, (failures) => checks.push(failures)).catch((error: Error) => {
    checks.push([
      `the run ended early: ${error.message}${error.cause instanceof Error ? `: ${error.cause.message}` : ''}`,
    ]);
  });
  const failed = checks.filter(({ length }) => length > 0).length;
  for (const failure of checks.flat()) say(`FAILED ${failure}`);
  if (failed > 0) say(`logs and data are kept in ${directory}`);
  else rmSync(directory, { recursive: true, force: true });
  say(`${checks.length - failed} passed, ${failed} failed`);
  return failed === 0;
}
