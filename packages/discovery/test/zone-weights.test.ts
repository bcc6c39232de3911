import { existsSync, readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { zoneShares } from '../src/client/zone-weights.ts';

const vectors = new URL('../../../../shared/conformance/discovery/vectors/weighting.json', import.meta.url);

interface Vector {
  readonly name: string;
  readonly zone: string;
  readonly schedule: Record<string, number> | null;
  readonly instances: Record<string, { readonly hostname: string; readonly weight?: string }[]>;
  readonly shares: Record<string, number>;
}

const at = (zone: string, weight?: string) => ({ zone, metadata: weight === undefined ? {} : { weight } });

describe('shares of instances', () => {
  it('give each zone what is scheduled, however many instances it has', () => {
    const instances = [at('a', '10'), at('a', '30'), at('b'), at('c', '7')];
    const shares = zoneShares(instances, 'a', { a: 3, b: 1, d: 5 });
    expect(shares).toEqual([3 / 16, 9 / 16, 1 / 4, 0].map((share) => expect.closeTo(share, 12)));
  });

  it('are those of the own zone without a schedule, else of all zones', () => {
    const instances = [at('a', '10'), at('b', '30')];
    expect(zoneShares(instances, 'a', undefined)).toEqual([1, 0]);
    expect(zoneShares(instances, 'c', undefined)).toEqual([0.25, 0.75]);
    expect(zoneShares(instances, 'c', { d: 1 })).toEqual([0.25, 0.75]);
    expect(zoneShares([], 'a', { a: 1 })).toEqual([]);
  });

  it('add up to 1 for any weights and any number of zones', async () => {
    const weight = fc.oneof(fc.bigInt(1n, 10n ** 30n - 1n).map(String), fc.constantFrom('0', '-4', 'x', undefined));
    const zone = fc.integer({ min: 0, max: 60 }).map((index) => `z${index}`);
    const instance = fc.tuple(zone, weight).map(([name, text]) => at(name, text));
    await fc.assert(
      fc.property(fc.array(instance, { minLength: 1, maxLength: 80 }), (instances) => {
        const schedule = Object.fromEntries(instances.map((each, index) => [each.zone, 1 + (index % 3)]));
        const sum = zoneShares(instances, 'z0', schedule).reduce((left, right) => left + right, 0);
        expect(sum).toBeCloseTo(1, 9);
      }),
      { seed: 5, numRuns: 200 },
    );
  });
});

describe.skipIf(!existsSync(vectors))('the numbers that lie beside the checkout', () => {
  const cases = existsSync(vectors) ? (JSON.parse(readFileSync(vectors, 'utf8')) as { cases: Vector[] }).cases : [];
  it.each(cases)('$name', ({ zone, schedule, instances, shares }) => {
    const all = Object.entries(instances).flatMap(([name, list]) =>
      list.map((each) => ({ ...each, ...at(name, each.weight) })),
    );
    const given = zoneShares(all, zone, schedule ?? undefined);
    const named = Object.fromEntries(all.map(({ hostname }, index) => [hostname, given[index]]));
    for (const [hostname, share] of Object.entries(named)) expect(share).toBeCloseTo(shares[hostname] ?? 0, 9);
  });
});
