// @ts-check
import { wordsOf } from '../checks/words.mjs';

/**
 * Divides checks, in their order, into batches of one section each. A batch saves the start of a process for each check.
 * @param {readonly string[]} checks
 * @param {(batch: readonly string[], check: string) => boolean} fits Whether the check may join a batch of its section.
 */
export function inBatches(checks, fits) {
  /** @type {{ section: string, checks: string[], items: string[] }[]} */
  const batches = [];
  for (const check of checks) {
    const [section, item] = wordsOf(check);
    const last = batches.at(-1);
    if (last?.section === section && fits(last.checks, check)) {
      last.checks.push(check);
      last.items.push(item);
    } else batches.push({ section, checks: [check], items: [item] });
  }
  return batches;
}
