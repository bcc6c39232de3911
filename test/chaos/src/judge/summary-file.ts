import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/** Writes the numbers of a run's last line as JSON, for `npm test`. Does nothing without a path. */
export function writeSummary(
  path: string | undefined,
  { passed, failed }: { readonly passed: number; readonly failed: number },
): void {
  if (path === undefined) return;
  mkdirSync(dirname(resolve(path)), { recursive: true });
  writeFileSync(path, `${JSON.stringify({ passed, failed })}\n`);
}
