import type { MachineNotes } from '@flotilla/raftstore';
import { expect, test } from 'vitest';
import type { MvccStore } from '../../src/machine/mvcc-store.ts';
import { Retention } from '../../src/machine/retention.ts';

const config = { retainedRevisions: 1, retainedMs: 600_000, retainedHeapBytes: Number.POSITIVE_INFINITY };

/** What is due in each of 15 minutes, with 100 revisions a minute and a restart in each. */
async function dueByMinute(file: MachineNotes | undefined): Promise<(number | undefined)[]> {
  const due: (number | undefined)[] = [];
  for (let minute = 1; minute <= 15; minute += 1) {
    const retention = new Retention(config, { monotonicMs: () => 5, wallMs: () => minute * 60_000 }, file);
    const revision = minute * 100;
    retention.note(revision);
    await new Promise(setImmediate);
    retention.note(revision);
    due.push(retention.due({ revision, compactRevision: 0, heapBytes: 0 } as MvccStore));
  }
  return due;
}

test('history ages although no process lives for a whole retention', async () => {
  let saved: string | undefined;
  const file: MachineNotes = {
    read: async () => saved && JSON.parse(saved),
    write: async (notes) => {
      saved = JSON.stringify(notes);
    },
  };
  expect(await dueByMinute(file)).toEqual([...new Array(10).fill(undefined), 100, 200, 300, 400, 500]);
  expect(await dueByMinute(undefined)).toEqual(new Array(15).fill(undefined));
});
