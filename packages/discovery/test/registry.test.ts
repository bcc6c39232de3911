import { SimulatedWorld } from '@flotilla/runtime';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { standardDurations } from '../src/durations.ts';
import type { Instance } from '../src/instance.ts';
import { Registry } from '../src/registry/registry.ts';
import { evictionLimit, RenewalGuard } from '../src/registry/renewal-guard.ts';
import type { CancelRequest, RegisterRequest, RenewRequest } from '../src/wire/discovery-request.ts';
import { parseRequest } from '../src/wire/parse-request.ts';

function createRegistry(world = new SimulatedWorld(1)) {
  const { clock, random } = world.createRuntime('node');
  const changes: string[] = [];
  const onChange = (env: string, appid: string, zone: string): void => void changes.push(`${env} ${appid} ${zone}`);
  return { world, changes, registry: new Registry({ clock, random, rules: standardDurations, onChange }) };
}

function request<Type>(name: string, form: Record<string, string | number | bigint>): Type {
  const all = { zone: 'z', env: 'e', appid: 'a', hostname: 'h', ...form };
  const body = new URLSearchParams(
    Object.entries(all).map(([key, value]): [string, string] => [key, String(value)]),
  ).toString();
  return parseRequest({ method: 'POST', name, query: '', body, remote: '' }) as Type;
}

const register = (form: Record<string, string | number | bigint> = {}): RegisterRequest =>
  request('register', { status: 1, addrs: 'http://a:1', ...form });

describe('versions of an instance', () => {
  it('let a node that has missed the removal of an override learn of it at the next renewal', () => {
    const { registry: stale, world } = createRegistry();
    const { registry: present } = createRegistry(world);
    const id = { env: 'e', appid: 'a', zone: 'z', hostname: 'h' };
    stale.register(register({ status: 2, own_status: 1, override_status: 2, override_timestamp: 5 }));
    present.register(register({ override_status: '', override_timestamp: 6 }));
    const { dirtyTimestamp } = stale.find(id)!;
    const told = { dirty_timestamp: dirtyTimestamp, replication: 'true' };
    present.register(register({ ...told, status: 2, own_status: 1, override_status: 2, override_timestamp: 5 }));
    expect(present.renew(request<RenewRequest>('renew', told)).type).toBe('conflict');
    stale.adopt(present.find(id)!, 0);
    expect(stale.find(id)).toMatchObject({ status: 1, dirtyTimestamp: present.find(id)!.dirtyTimestamp });
  });

  it('end in the newest, in whichever order news come and however often', async () => {
    const base = 1_700_000_000_000_000_000n;
    const news = fc.record({ type: fc.constantFrom('register', 'cancel'), at: fc.integer({ min: 1, max: 6 }) });
    await fc.assert(
      fc.property(
        fc.uniqueArray(news, { selector: ({ at }) => at, minLength: 1 }),
        fc.iterator(fc.nat()),
        (all, order) => {
          const { registry } = createRegistry();
          const shuffled = [...all, ...all].map((each) => [order.next().value as number, each] as const);
          for (const [, { type, at }] of shuffled.sort(([left], [right]) => left - right)) {
            const stamp = base + BigInt(at);
            if (type === 'cancel') {
              registry.cancel(request<CancelRequest>('cancel', { latest_timestamp: stamp, replication: 'true' }));
            } else registry.register(register({ dirty_timestamp: stamp, replication: 'true' }));
          }
          const newest = all.reduce((left, right) => (left.at > right.at ? left : right));
          const held = registry.find({ env: 'e', appid: 'a', zone: 'z', hostname: 'h' });
          expect(held?.dirtyTimestamp).toBe(newest.type === 'cancel' ? undefined : base + BigInt(newest.at));
        },
      ),
      { seed: 3, numRuns: 300 },
    );
  });

  it("let a client's word follow what a peer with a fast clock has stamped", () => {
    const { registry, world } = createRegistry();
    const ahead = BigInt(world.createRuntime('other').clock.wallMs() + 60_000) * 1_000_000n;
    registry.register(register({ dirty_timestamp: ahead, version: 'old', replication: 'true' }));
    registry.register(register({ version: 'new' }));
    expect(registry.find(register())?.version).toBe('new');
    expect(registry.cancel(request<CancelRequest>('cancel', {}))).toMatchObject({ type: 'cancelled' });
    expect(registry.register(register({ dirty_timestamp: ahead, replication: 'true' }))).toMatchObject({
      type: 'cancelled',
    });
    expect(registry.register(register())).toMatchObject({ type: 'registered' });
  });

  it('are told apart by every part of their key', () => {
    const { registry } = createRegistry();
    registry.register(register({ env: 'b-c', appid: 'a' }));
    registry.register(register({ env: 'c', appid: 'a-b' }));
    expect([registry.size, registry.appCount]).toEqual([2, 2]);
  });
});

describe('leases', () => {
  it('go on where they were when an instance is taken over from a peer', async () => {
    const { registry, world, changes } = createRegistry();
    for (let index = 0; index < 20; index += 1) registry.register(register({ hostname: `h${index}` }));
    const known = registry.find(register({ hostname: 'h0' })) as Instance;
    registry.adopt({ ...known, hostname: 'old' }, 80_000);
    for (let renewals = 0; renewals < 2; renewals += 1) {
      await world.advance(15_000);
      for (let index = 0; index < 20; index += 1)
        registry.renew(request<RenewRequest>('renew', { hostname: `h${index}` }));
    }
    changes.length = 0;
    expect(registry.evict()).toMatchObject({ isProtected: false, retained: 0, evicted: [{ hostname: 'old' }] });
    expect(changes).toEqual(['e a z']);
  });
});

describe('the guard', () => {
  it.each([
    [1, 1, 1],
    [3, 5, 1],
    [4, 6, 1],
    [10, 17, 2],
    [11, 18, 2],
    [21, 35, 4],
    [100, 170, 15],
  ])('with %i instances expects %i renewals and lets %i go', (held, threshold, limit) => {
    const guard = new RenewalGuard();
    for (let index = 0; index < held; index += 1) guard.instanceAdded();
    expect(guard.endRound()).toEqual({ isProtected: true, renewals: 0, threshold });
    for (let index = 0; index < threshold; index += 1) guard.instanceRenewed();
    expect(guard.endRound().isProtected).toBe(false);
    expect(evictionLimit(held)).toBe(limit);
  });
});
