import type { GatheredRange } from '@flotilla/raftstore';
import { compareKeys } from '@flotilla/region';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { keyRangeText } from '../key-range-text.ts';
import type { Terminal } from '../terminal.ts';
import { type Cell, TextTable } from '../text-table.ts';
import type { Remains } from './remains.ts';

/** How much of a range is left. */
export function stateOf({ doubt, source }: GatheredRange): 'whole' | 'doubtful' | 'lost' {
  if (source === undefined) return 'lost';
  return doubt === undefined ? 'whole' : 'doubtful';
}

/** The ranges that can hold keys. Nothing is ever stored before the first kind of keys, or between the kinds. */
export function usedRanges(ranges: readonly GatheredRange[]): GatheredRange[] {
  return ranges.filter((range) => keyRangeText(range) !== '(unused)');
}

/** A table of the ranges, in which neighbours of the same fate are one row. Coordination keeps a row of its own. */
export function rangeTable(ranges: readonly GatheredRange[], terminal: Terminal): string {
  const rows: GatheredRange[] = [];
  for (const range of usedRanges(ranges)) {
    const last = rows.at(-1);
    const isAlike = last !== undefined && last.source?.storeId === range.source?.storeId && last.doubt === range.doubt;
    if (isAlike && compareKeys(last.endKey, range.startKey) === 0 && last.startKey[0] === range.startKey[0]) {
      rows[rows.length - 1] = { ...last, endKey: range.endKey };
    } else rows.push(range);
  }
  const table = new TextTable(terminal, ['keys', 'from store', 'state'], { freeText: ['keys', 'state'] });
  for (const range of rows) {
    const states: Record<ReturnType<typeof stateOf>, Cell> = {
      whole: { text: 'whole', style: 'green' },
      doubtful: { text: `may lack writes: ${range.doubt}`, style: 'yellow' },
      lost: { text: 'lost: no replica is left', style: 'red' },
    };
    table.push(keyRangeText(range), String(range.source?.storeId ?? '-'), states[stateOf(range)]);
  }
  return table.toString();
}

/** The ranges for programs. Their bounds are keys of the cluster, in base64, as `status --json` has them. */
export function rangesJson(ranges: readonly GatheredRange[]): object[] {
  return ranges.map((range) => ({
    keys: keyRangeText(range),
    startKey: Buffer.from(range.startKey).toString('base64'),
    endKey: Buffer.from(range.endKey).toString('base64'),
    storeId: range.source?.storeId ?? null,
    state: stateOf(range),
    reason: range.doubt ?? null,
  }));
}

/**
 * Shows the ranges if any is not whole, and refuses data that are damaged or lost. `outcome` begins the refusal.
 *
 * @throws {CommandError}
 */
export function refuseIncomplete(
  { terminal }: CommandContext,
  { ranges, stores }: Pick<Remains, 'ranges' | 'stores'>,
  outcome: string,
): void {
  const states = usedRanges(ranges).map(stateOf);
  if (states.some((state) => state !== 'whole')) terminal.writeError(rangeTable(ranges, terminal));
  const damaged = stores.find(({ findings }) => findings.some(({ keys }) => keys !== 'none'));
  if (damaged === undefined && !states.includes('lost')) return;
  const reason =
    damaged === undefined ? 'some keys have no replica in these directories' : `${damaged.directory.path} is damaged`;
  throw new CommandError(`${outcome}, because ${reason}`, damaged === undefined ? exitCode.notDone : exitCode.badData, {
    hint: 'name other nodes with further --data-dir; flotilla check --data-dir DIR --export FILE saves what one directory has',
  });
}
