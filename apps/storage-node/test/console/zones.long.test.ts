// Five nodes in three zones, and the changes of leader after which a page must not invent load, lag or an outage.
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Glance, Traffic } from '@flotilla/console';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Heat, RegionRow, Regions } from '../../../../packages/console/src/api/regions.ts';
import { ProcessUnderTest } from '../../../../packages/test-harness/src/processes/process-under-test.ts';
import { hasNoBrowser, limitMs, until, useConsole } from './console-fixture.ts';

const command = fileURLToPath(new URL('../../../cli/bin/flotilla.js', import.meta.url));
const zones = ['north', 'south', 'west', 'south', 'north'];

describe.skipIf(hasNoBrowser)('five nodes in three zones', { timeout: 2 * limitMs }, () => {
  const fixture = useConsole({
    stores: zones.length,
    regionBytes: 8 * 1024 * 1024,
    isSchedulerInside: true,
    optionsOfNode: (number) => ({ label: `zone=${zones[number - 1]},host=db${number}` }),
  });
  /** The stores in the order of their nodes. */
  let storeIds: number[];
  const read = async <Answer>(path: string, node = 0): Promise<Answer> =>
    (await (await fetch(`${fixture.cluster.urls[node]}/api/${path}`)).json()) as Answer;
  const rawRegion = async () =>
    (await read<Regions>('regions')).rows.find(({ keys }) => keys.includes('all keys')) as RegionRow;
  const storeWith = ({ replicas }: RegionRow, state: string): number =>
    Number(Object.keys(replicas).find((storeId) => replicas[storeId] === state));

  async function flotilla(...args: readonly (string | number)[]): Promise<void> {
    const words = [command, '--scheduler', fixture.cluster.scheduler, ...args.map(String)];
    expect(await new ProcessUnderTest('flotilla', words).ended).toMatchObject({ code: 0 });
  }

  beforeAll(async () => {
    await until(async () => {
      const glances = await Promise.all(zones.map((_, node) => read<Glance>('glance', node)));
      storeIds = glances.map(({ stores }) => stores.find(({ isHere }) => isHere)?.id ?? 0);
      return !storeIds.includes(0) && glances[0]?.tolerance?.zones?.tolerates === 1;
    });
    // Only the tests change leaders from here on.
    await flotilla('scheduler', 'set', 'leaderScheduleLimit=0', 'regionScheduleLimit=0');
  }, limitMs);

  test('each store has its zone, and each region a replica in every zone', async () => {
    const page = await fixture.open('');
    await page.getByText('Any 1 of 3 zones can be lost').waitFor();
    for (const [node, id] of storeIds.entries()) {
      const row = page.getByRole('rowheader', { name: new RegExp(`^${id} up`) });
      expect(await row.textContent()).toContain(`zone=${zones[node]}`);
    }
    await page.getByRole('link', { name: 'Regions' }).click();
    const marks = page.getByRole('row', { name: /all keys/ }).locator('td.mark');
    await marks.nth(4).waitFor();
    const columns = storeIds.toSorted((left, right) => left - right);
    const holders = (await marks.allTextContents()).flatMap((mark, at) => (mark === '' ? [] : [columns[at] as number]));
    expect(new Set(holders.map((id) => zones[storeIds.indexOf(id)]))).toEqual(new Set(zones));
  });

  test('a change of leader makes an idle region no hotter, and leaves it its size', async () => {
    const count = 300;
    const keys = Array.from({ length: count }, (_, at) => Buffer.from(`key/${at}`));
    await Promise.all(keys.map((key) => fixture.sample.client.put(key, Buffer.from('value'))));
    const before = await rawRegion();
    const recordsInHeat = async (): Promise<number> => {
      const { atMs, rows } = await read<Heat>('heat');
      const secondsOf = (minute: number) => Math.max(10, Math.min(60, (Date.now() - (atMs[minute] ?? 0)) / 1_000));
      const rates = rows.find(({ regionId }) => regionId === before.id)?.writes ?? [];
      return rates.reduce((sum, rate, minute) => sum + rate * secondsOf(minute), 0);
    };
    await until(async () => (await recordsInHeat()) > 0.8 * count && (await rawRegion()).bytes > count);
    const page = await fixture.open('regions');
    const row = page.getByRole('row', { name: /all keys/ });
    const heir = storeWith(before, 'voter');
    await flotilla('region', 'transfer-leader', before.id, heir, '--wait');
    const column = storeIds.toSorted((left, right) => left - right).indexOf(heir);
    await row.locator('td.mark').nth(column).locator('.leader').waitFor();
    expect(await row.locator('td.number').first().textContent()).toMatch(/^[1-9]/);
    expect(await recordsInHeat()).toBeLessThan(1.6 * count);
  });

  test('the chart of requests has a gap, and no outage, where a busy node has stalled', async () => {
    const writing = new AbortController();
    let written = 0;
    const writer = (async () => {
      while (!writing.signal.aborted) {
        const put = fixture.sample.client.put(Buffer.from('steady'), Buffer.from('1'));
        written += await put.then(() => 1).catch(() => 0);
        await sleep(50);
      }
    })();
    const leader = storeIds.indexOf(storeWith(await rawRegion(), 'leader'));
    const [node, observer] = [fixture.cluster.children[leader + 1], (leader + 1) % zones.length];
    onTestFinished(() => {
      node?.kill('SIGCONT');
      writing.abort();
      return writer;
    });
    const writesSince = async (fromMs: number) => {
      const { atMs, writesPerSecond } = await read<Traffic>('traffic', observer);
      return writesPerSecond.filter((_, at) => (atMs[at] ?? 0) > fromMs);
    };
    const beganMs = Date.now();
    await until(async () => (await writesSince(beganMs + 10_000)).some(Boolean));
    node?.kill('SIGSTOP');
    const stalledMs = Date.now();
    // The stall has to outlast one and a half samples.
    await sleep(16_000);
    const beforeEnd = written;
    await until(async () => written > beforeEnd);
    node?.kill('SIGCONT');
    const resumedMs = Date.now();
    await until(async () => (await writesSince(resumedMs + 10_000)).some(Boolean));
    const writes = await writesSince(stalledMs);
    expect([writes.includes(null), writes.includes(0)]).toEqual([true, false]);
    const page = await fixture.openAt(fixture.cluster.urls[observer] as string, '');
    await page.getByRole('heading', { name: 'Requests' }).waitFor();
  });

  test('the preview of a present value moves nothing, while the scheduler has work to do', async () => {
    const { id } = await rawRegion();
    const page = await fixture.open('why');
    await page.getByRole('combobox', { name: 'Setting' }).selectOption('maxReplicas');
    await flotilla('region', 'split', id, 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j', '--wait');
    await flotilla('scheduler', 'set', 'leaderScheduleLimit=1');
    await page.getByRole('button', { name: 'Show what it would move' }).click();
    await page.getByText('Nothing would move.').waitFor();
  });

  test('the loss of a zone shows its stores as silent, and the data can still be changed', async () => {
    const notes = fixture.sample.db.collection('notes');
    await notes.put('a', { text: 'before' });
    for (const number of [2, 4]) fixture.cluster.children[number]?.kill('SIGKILL');
    const page = await fixture.open('');
    for (const id of [storeIds[1], storeIds[3]]) {
      await page.getByRole('rowheader', { name: new RegExp(`^${id} silent.*zone=south`) }).waitFor();
    }
    await page.getByText('3 of 5 stores within reach').waitFor();
    await page.goto(`${fixture.cluster.urls[0]}/#/data/in:notes:`);
    await page.getByRole('button', { name: 'before' }).click();
    await page.getByRole('textbox', { name: 'Field' }).fill('after');
    await page.keyboard.press('Enter');
    await page.getByText('The field was written.').waitFor();
    expect(await notes.get('a')).toEqual({ text: 'after' });
  });
});
