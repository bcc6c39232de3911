import { expect, test } from 'vitest';
import { changeSettings, defaultPlacementSettings, parseSetting } from '../src/settings/placement-settings.ts';

test.each(['abc', 'Infinity', ''])('the refusal of %j as a number repeats what was written', (written) => {
  const changes = { maxReplicas: parseSetting('maxReplicas', written) };
  expect(() => changeSettings(defaultPlacementSettings, changes)).toThrow(`, got "${written}"`);
});

test('a space behind a comma is no part of a label', () => {
  expect(parseSetting('locationLabels', 'zone, host')).toEqual(['zone', 'host']);
});
