import { schedulerpb } from '@flotilla/protocol';
import { describe, expect, it, vi } from 'vitest';
import { SchedulerEndpoints } from '../src/remote/scheduler-endpoints.ts';
import { connectTo, FakeScheduler, okHeader } from './fake-scheduler.ts';

const { Scheduler } = schedulerpb;
const quick = { memberRefreshMs: 10 };
const patient = { timeout: 20_000, interval: 5 };

const memberAt = (address: string) => schedulerpb.Member.create({ clientUrls: [`http://${address}`] });
/** A list whose first member leads. */
const listOf = (...addresses: string[]) => ({ members: addresses.map(memberAt), leader: memberAt(addresses[0] ?? '') });

/** A member whose ids tell which one it is. It reports `list`, and answers nothing while it hangs. */
async function startMember(id: number) {
  const member = { address: '', list: listOf(''), header: okHeader, hangs: false, heartbeats: 0 };
  const answer = <Body>(body: Body) => (member.hangs ? undefined : { header: member.header, ...body });
  const server = await new FakeScheduler()
    .on(Scheduler.getMembers, 'getMembers', () => answer(member.list))
    .on(Scheduler.allocID, 'allocID', () => answer({ id }))
    .onHeartbeats((stream) => {
      stream.on('data', () => {
        member.heartbeats += 1;
      });
    })
    .start();
  member.address = server.address;
  member.list = listOf(server.address);
  return member;
}

describe('a client that makes no calls', () => {
  it('follows the members until none of the first is left, and forgets those that have gone', async () => {
    const [a, b, c] = await Promise.all([startMember(1), startMember(2), startMember(3)]);
    const client = await connectTo([a.address], quick);
    a.list = listOf(b.address, a.address);
    b.list = a.list;
    await vi.waitFor(() => expect(client.endpoints[0]).toBe(b.address), patient);
    a.hangs = true;
    b.list = listOf(c.address, b.address);
    await vi.waitFor(() => expect(client.endpoints).toEqual([c.address, a.address]), patient);
    expect(await client.allocId()).toBe(3);
  });

  it('moves its heartbeats away from a member that hangs', async () => {
    const [a, b] = await Promise.all([startMember(1), startMember(2)]);
    a.list = listOf(a.address, b.address);
    const client = await connectTo([a.address], { ...quick, keepaliveTimeMs: 600_000, keepaliveTimeoutMs: 300 });
    const beat = (): void => client.regionHeartbeat(schedulerpb.RegionHeartbeatRequest.create());
    beat();
    await vi.waitFor(() => expect(a.heartbeats).toBe(1), patient);
    a.hangs = true;
    await vi.waitFor(() => {
      beat();
      expect(b.heartbeats).toBeGreaterThan(0);
    }, patient);
  });

  it('finds a sole member when the node that told of it is gone', async () => {
    const [node, sole] = await Promise.all([startMember(1), startMember(2)]);
    node.list = sole.list;
    const client = await connectTo([node.address], { ...quick, keepaliveTimeoutMs: 300 });
    expect(client.endpoints).toEqual([node.address]);
    node.hangs = true;
    await vi.waitFor(() => expect(client.endpoints[0]).toBe(sole.address), patient);
    expect(await client.allocId()).toBe(2);
  });
});

it('a call passes over an address that another cluster has taken', async () => {
  const [a, b] = await Promise.all([startMember(1), startMember(2)]);
  a.list = listOf(a.address, b.address);
  const client = await connectTo([a.address], { memberRefreshMs: 600_000 });
  a.header = { ...okHeader, clusterId: 78 };
  expect(await client.allocId()).toBe(2);
});

describe('the addresses of a scheduler', () => {
  it('are not replaced by the list of a member that does not lead', () => {
    const endpoints = new SchedulerEndpoints(['a:1']);
    endpoints.learn('c:1', listOf('c:1', 'd:1'));
    endpoints.learn('a:1', listOf('b:1', 'a:1'));
    expect([...endpoints.all].sort()).toEqual(['a:1', 'b:1', 'c:1', 'd:1']);
  });

  it('all get their turn although one member keeps naming a dead leader', () => {
    const endpoints = new SchedulerEndpoints(['dead:1', 'stale:1', 'good:1']);
    const asked: string[] = [];
    while (asked.length < 6) {
      asked.push(endpoints.current);
      endpoints.leave(endpoints.current, endpoints.current === 'stale:1' ? 'dead:1' : undefined);
    }
    expect(asked).toContain('good:1');
  });
});
