// The pages Coordination, Why and Top.
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Coordinator, coordinatorOver, create } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { beforeAll, describe, expect, test } from 'vitest';
import { findFreeBase } from '../../../../packages/test-harness/src/processes/free-ports.ts';
import { ProcessUnderTest } from '../../../../packages/test-harness/src/processes/process-under-test.ts';
import { hasNoBrowser, limitMs, until, useBrowser, useConsole } from './console-fixture.ts';

const command = fileURLToPath(new URL('../../../cli/bin/flotilla.js', import.meta.url));
const encryptionKeys = [{ id: 'k', key: new Uint8Array(32).fill(7) }];

describe.skipIf(hasNoBrowser)('in a playground of three nodes', { timeout: 2 * limitMs }, () => {
  const fixture = useBrowser();
  const runtime = createSystemRuntime({ logger: silentLogger, clientName: 'billing' });
  const numbers = [1, 2, 3];
  let base: number;
  let program: Coordinator;
  const addressOf = (number: number): string => `127.0.0.1:${base + 10 * number}`;
  const urlOf = (number: number): string => `http://127.0.0.1:${base + 10 * number + 1}`;
  const open = (path: string, number = 1) => fixture.openAt(urlOf(number), path);
  const stored = async (key: string) => (await program.configCenter().get(key))?.value;

  async function flotilla(...args: readonly string[]): Promise<string> {
    const line = [command, '--scheduler', numbers.map(addressOf).join(), ...args];
    return (await new ProcessUnderTest('flotilla', line).ended).output.toString();
  }

  async function order(from: number, action: string, number: number): Promise<void> {
    const headers = { 'content-type': 'application/json', 'x-flotilla-console': '1' };
    const body = JSON.stringify({ node: `node-${number}`, action });
    expect((await fetch(`${urlOf(from)}/api/playground`, { method: 'POST', headers, body })).status).toBe(200);
  }

  beforeAll(async () => {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-playground-'));
    base = await findFreeBase([0, 1, 10, 11, 20, 21, 30, 31]);
    const options = ['--data-dir', directory, '--base-port', String(base)];
    const playground = new ProcessUnderTest('flotilla playground', [command, 'playground', ...options]);
    await playground.heard(/Ctrl-C stops it all/);
    await until(async () => (await (await fetch(`${urlOf(1)}/api/glance`)).text()).includes('"tolerates":1'));
    program = await create({ cluster: { schedulers: numbers.map(addressOf) }, runtime });
    return async () => {
      await program.close();
      await playground.stop('SIGINT');
      await rm(directory, { recursive: true, force: true });
    };
  }, limitMs);

  test('a value is added, set and deleted, and no change replaces a value that it has not shown', async () => {
    const page = await open('coordination');
    const dialog = page.getByRole('dialog');
    const press = (name: string) => page.getByRole('button', { name }).click();
    await program.configCenter().set('taken', 'kept');
    await press('Add a value …');
    await dialog.getByRole('textbox', { name: 'Key' }).fill('taken');
    await dialog.getByRole('textbox', { name: 'Value' }).fill('{"max":1}');
    await press('Add it');
    await dialog.getByText('Nothing was changed. The key has a value already').waitFor();
    await dialog.getByRole('textbox', { name: 'Key' }).fill('shop/limits?');
    await press('Add it');
    await page.getByRole('link', { name: 'shop/limits?' }).click();

    await press('Edit …');
    await dialog.getByRole('textbox', { name: 'Value' }).fill('{"max":2');
    await dialog.getByText('The stored value is JSON, and this one is not.').waitFor();
    await dialog.getByRole('textbox', { name: 'Value' }).fill('{"max":2}');
    await program.configCenter().set('shop/limits?', '{"max":7}');
    await press('Save it');
    await dialog.getByText(/Nothing was changed.*changed meanwhile/).waitFor();
    await dialog.getByText('{"max":7}').waitFor();
    expect(await stored('shop/limits?')).toBe('{"max":7}');
    await press('I have seen this change');
    await press('Save it');
    await page.getByText('The value was set as version').waitFor();
    expect(await stored('shop/limits?')).toBe('{"max":2}');

    await page.getByRole('button', { name: 'Go back to this …' }).nth(1).click();
    expect(await dialog.locator('pre').allTextContents()).toEqual(['{"max":2}', '{"max":1}']);
    await program.configCenter().set('shop/limits?', 'newer');
    await dialog.getByText('newer').waitFor();
    await press('Set it back');
    await dialog.getByText('Nothing was changed').waitFor();
    await press('Cancel');
    expect(await stored('shop/limits?')).toBe('newer');

    await press('Delete …');
    await press('Delete it');
    await page.getByText('There is no such key any more').waitFor();
    expect([await stored('shop/limits?'), await stored('taken')]).toEqual([undefined, 'kept']);
  });

  test('an encrypted value hides nothing else, and holders have the names of their programs', async () => {
    await using keyed = await create({ backend: program.backend, encryptionKeys, runtime });
    await program.configCenter().set('password', 'clear');
    await keyed.configCenter().set('password', 'sesame');
    await using _lock = await program.lock().acquire('invoices');
    await using _leadership = await program.election('primary').campaign('10.0.0.7:80');
    const page = await open('coordination/password');
    await page.getByRole('row', { name: /^invoices billing \(/ }).waitFor();
    await page.getByRole('row', { name: /^primary billing \(.*10\.0\.0\.7:80/ }).waitFor();
    await page.getByRole('row', { name: 'password encrypted' }).waitFor();
    await page.getByText('+ clear').waitFor();
    const buttons = page.getByRole('region', { name: 'password' }).getByRole('button');
    expect(await buttons.allTextContents()).toEqual(['Delete …']);
  });

  test('the search covers all keys, keeps its place, and a long value opens whole', async () => {
    const long = `${'x'.repeat(300)}\r\nend`;
    for (let batch = 0; batch < 13; batch += 1) {
      const keys = Array.from({ length: 40 }, (_, at) => `flag/${1_000 + 40 * batch + at}`);
      await program.configCenter().transact(keys.map((key) => ({ type: 'set', key, value: 'on' })));
    }
    await program.configCenter().set('zone/long', long);
    const page = await open('coordination/nowhere');
    await page.getByText('There is no such key.').waitFor();
    await page.getByRole('searchbox', { name: 'Search' }).fill('flag/');
    await page.getByText('Page 1 of 11').waitFor();
    await page.getByRole('button', { name: 'Next' }).click();
    await page.reload();
    await page.getByRole('link', { name: 'flag/1050' }).waitFor();
    await page.getByRole('searchbox', { name: 'Search' }).fill('Long');
    await page.getByRole('cell', { name: `${'x'.repeat(200)}…` }).waitFor();
    await page.getByRole('link', { name: 'zone/long' }).click();
    expect(await page.getByRole('figure').locator('pre').filter({ hasText: 'xx' }).textContent()).toBe(long);
    await page.getByRole('button', { name: 'Edit …' }).click();
    await page.getByRole('textbox', { name: 'Value' }).fill('one\ntwo');
    await page.getByRole('button', { name: 'Save it' }).click();
    await page.getByText('The value was set').waitFor();
    expect(await stored('zone/long')).toBe('one\r\ntwo');
  });

  test('a preview and its command belong to the input that is shown', async () => {
    const page = await open('why?setting=maxReplicas&value=3');
    const value = page.getByRole('textbox', { name: 'Value' });
    await page.getByText('flotilla scheduler set maxReplicas=3').waitFor();
    await value.fill('1');
    expect(await page.getByText(/Nothing would move|would begin|flotilla scheduler set/).count()).toBe(0);
    await value.press('Enter');
    await page
      .getByText(/remove the replica on store \d+/)
      .first()
      .waitFor();
    await value.fill('abc');
    await value.press('Enter');
    await page.getByText(/maxReplicas: expected a whole number .* got "abc"/).waitFor();
    await page.getByRole('combobox', { name: 'Setting' }).selectOption('locationLabels');
    await value.fill("zone, it's");
    await value.press('Enter');
    const pasted = await page.getByText('flotilla scheduler set').textContent();
    const words = execFileSync('sh', ['-c', `printf '%s|' ${pasted}`], { encoding: 'utf8' });
    expect(words).toBe("flotilla|scheduler|set|locationLabels=zone, it's|");
  });

  test('Top keeps its order, has one row for a program, and says that its node hangs', async () => {
    const lock = await program.lock().acquire('renewed', { ttlMs: 3_000 });
    const page = await open('top', 3);
    await page.getByRole('combobox', { name: 'Sort by' }).selectOption('calls');
    await page.reload();
    expect(await page.getByRole('combobox', { name: 'Sort by' }).inputValue()).toBe('calls');
    const rows = page.getByRole('table', { name: 'By client' }).getByRole('rowheader', { name: `pid ${process.pid} ` });
    await rows.first().waitFor();
    expect(await rows.allTextContents()).toEqual([expect.stringMatching(/^billing /)]);
    for (const heading of await page.getByRole('columnheader', { name: 'Writes' }).all()) {
      const { x = 0, width = Infinity } = (await heading.boundingBox()) ?? {};
      expect(x + width).toBeLessThanOrEqual(360);
    }
    await lock.release();
    await order(1, 'pause', 3);
    await page.getByText('What you see is old').waitFor();
    expect(await page.getByText('In the last').count()).toBe(0);
    await order(1, 'resume', 3);
    await page.getByText('In the last 10 s').waitFor();
  });

  test("decisions are readable, and they and an edit outlast the scheduler's leader", async () => {
    const { members } = JSON.parse(await flotilla('scheduler', 'members', '--json')) as {
      readonly members: readonly { readonly address: string; readonly role: string }[];
    };
    const address = members.find(({ role }) => role === 'leader')?.address;
    const leader = numbers.find((number) => addressOf(number) === address) ?? 0;
    const other = (leader % 3) + 1;
    const found = await (await fetch(`${urlOf(other)}/api/data/region?key=${encodeURIComponent(btoa('b'))}`)).json();
    await flotilla('region', 'split', String((found as { regionId: number }).regionId), 'b');
    const editor = await open('coordination/mode', other);
    await editor.getByRole('button', { name: 'Give it a value …' }).click();
    await editor.getByRole('textbox', { name: 'Value' }).fill('careful');
    const page = await open('why?all=1', other);
    const split = page.locator('.operators > li').filter({ hasText: /split at b\b/ });
    await split.getByText('Reason: an administrator has ordered it').waitFor();
    expect(await page.locator('main').textContent()).not.toMatch(/peer \d|wanted by/);
    await order(other, 'kill', leader);
    await page.getByText('only those that this console has seen are listed').waitFor();
    expect(await split.count()).toBe(1);
    await until(async () => (await stored('mode')) === undefined);
    await editor.getByRole('button', { name: 'Save it' }).click();
    await editor.getByText('The value was set').waitFor();
    expect(await stored('mode')).toBe('careful');
  });
});

describe.skipIf(hasNoBrowser)('on a node with --console read-only', { timeout: limitMs }, () => {
  const fixture = useConsole({ stores: 1, optionsOfNode: () => ({ console: 'read-only' }) });

  test('configuration is shown, and no change is offered', async () => {
    await using program = coordinatorOver(fixture.sample);
    for (const value of ['first', 'second']) await program.configCenter().set('mode', value);
    const page = await fixture.open('coordination/mode');
    await page.getByText('+ first').waitFor();
    await page.getByRole('row', { name: 'mode second' }).waitFor();
    expect(await page.getByRole('main').getByRole('button').count()).toBe(0);
  });
});
