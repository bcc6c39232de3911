import { tmpdir } from 'node:os';
import { openBackup } from '@flotilla/ctl';
import { ProcessUnderTest } from '@flotilla/test-harness';
import {
  dataKey,
  dataRange,
  type KeyRange,
  rangeOfKey,
  rangesOverlap,
  type StoredFamily,
  storedFamilies,
} from 'flotilla/engine';
import { programs } from '../programs.ts';
import { isEarlierValue, type KeySpace, rawKeys, rightValue } from './content.ts';

/** Keys as the command's JSON names them. */
interface NamedKeys {
  readonly range: { readonly start: string; readonly end: string } | null;
}

/** The fields of the output of `flotilla check --json` that are read here. */
export interface CheckOutput {
  readonly isWhole: boolean;
  readonly damage: readonly (NamedKeys & { readonly part: string; readonly file: string; readonly reason: string })[];
  readonly remedy: string;
  readonly exported?: { readonly doubtful: readonly NamedKeys[] };
  readonly accepted?: { readonly doubtful: readonly NamedKeys[] };
}

/** Runs `flotilla check`. @throws unless it does what it was asked, and ends with the code that fits its output. */
export async function runCheck(directory: string, ...flags: readonly string[]): Promise<CheckOutput> {
  const args = [programs.flotilla, '--json', 'check', '--data-dir', directory, ...flags];
  const { code, errors, output, signal } = await new ProcessUnderTest('flotilla', args, {
    environment: scratchEnvironment,
  }).ended;
  const report = (output.length === 0 ? undefined : JSON.parse(output.toString())) as CheckOutput | undefined;
  const isDone = report?.isWhole === true || report?.accepted !== undefined;
  if (report !== undefined && code === (isDone ? 0 : 65) && !errors.includes('error:')) return report;
  throw new Error(`flotilla check ${flags.join(' ')} ended with ${code ?? signal}: ${errors.trim()} ${output}`);
}

const scratchEnvironment = { TMPDIR: tmpdir(), TEMP: tmpdir() };

/** Whether some of the named keys may be the key, or any key of its space. */
export function isAmong(named: readonly NamedKeys[], space: KeySpace, key?: string): boolean {
  const own = rangesOf(space, key);
  return named.some(({ range }) => {
    const keys = range && { start: Buffer.from(range.start, 'hex'), end: Buffer.from(range.end, 'hex') };
    return keys !== null && own.some((each) => rangesOverlap(each, keys));
  });
}

function rangesOf(space: KeySpace, key: string | undefined): KeyRange[] {
  const letters = (family: StoredFamily, from: string, to: string) =>
    dataRange(family, Buffer.from(from), Buffer.from(to));
  if (space === 'config') return [letters('default', 'm', 'n')];
  if (space === 'transaction') return storedFamilies.map((family) => letters(family, 't', 'u'));
  return [key === undefined ? letters('default', 'r', 's') : rangeOfKey(dataKey('default', Buffer.from(`r${key}`)))];
}

/** Compares the raw keys of an export with the right ones. @throws for a wrong key outside the ranges that the command named. */
export async function judgeExport(file: string, { exported }: CheckOutput, generation: number): Promise<void> {
  const found = new Map<string, string>();
  const backup = await openBackup(file);
  try {
    for await (const { page } of backup.pages()) {
      for (const { key, value } of page.cf === 'default' ? page.pairs : []) {
        const text = Buffer.from(key).toString();
        if (text.startsWith('r')) found.set(text.slice(1), Buffer.from(value).toString());
      }
    }
  } finally {
    await backup.close();
  }
  for (const key of new Set([...rawKeys, ...found.keys()])) {
    const value = found.get(key);
    const isAllowed = isAmong(exported?.doubtful ?? [], 'raw', key) && isEarlierValue(key, value, generation);
    if (rawKeys.includes(key) && (value === rightValue(key, generation) || isAllowed)) continue;
    throw new Error(
      `the export has ${JSON.stringify(value)} for the key ${JSON.stringify(key)}: ${JSON.stringify(exported)}`,
    );
  }
}
