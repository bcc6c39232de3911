import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { commandParts } from './commands.ts';
import { configurationParts } from './configuration.ts';
import { codesThatReachUsers, errorParts } from './errors.ts';
import { withParts } from './markdown.ts';
import { collectMetrics, metricParts, type ProgramMetrics } from './metrics.ts';

// `npm run manual` runs this file with --update, which writes the pages.

const pathOf = (page: string): string => fileURLToPath(new URL(`../../docs/${page}`, import.meta.url));
const read = (page: string): string => readFileSync(pathOf(page), 'utf8').replaceAll('\r\n', '\n');

let metrics: ProgramMetrics;
beforeAll(async () => {
  metrics = await collectMetrics();
});

test.each([
  ['reference/commands.md', commandParts],
  ['reference/configuration.md', configurationParts],
  ['reference/errors.md', errorParts],
  ['reference/metrics.md', () => metricParts(metrics, read('alerts.yml'))],
])('%s says what the code says; `npm run manual` renews it', async (page, parts) => {
  await expect(withParts(read(page), parts())).toMatchFileSnapshot(pathOf(page));
});

// npm packs nothing from above the package's folder, so the manual has a copy whose links lead to its own pages.
test('changelog.md says what CHANGELOG.md says; `npm run manual` renews it', async () => {
  const copy = read('../../../CHANGELOG.md').replaceAll('](packages/flotilla/docs/', '](');
  const page = `${copy}\n<!-- \`npm run manual\` writes this page from CHANGELOG.md at the root of the repository. -->\n`;
  await expect(page).toMatchFileSnapshot(pathOf('changelog.md'));
});

test('errors.md has every code that reaches a user', () => {
  const codes = codesThatReachUsers();
  expect(codes).toEqual(expect.arrayContaining(['sessionLost', 'lockTimeout', 'notEmpty', 'schedulerDataCorrupted']));
  expect(codes.filter((code) => !read('reference/errors.md').includes(`\`${code}\``))).toEqual([]);
});

test('the alert rules ask only for metrics that a node has', () => {
  const asked = read('alerts.yml').match(/\bflotilla_\w+/g) ?? [];
  const served = metrics.node.flatMap(({ name, type }) => (type === 'histogram' ? `${name}_bucket` : name));
  expect(asked.length).toBeGreaterThan(10);
  expect(asked.filter((name) => !served.includes(name))).toEqual([]);
});
