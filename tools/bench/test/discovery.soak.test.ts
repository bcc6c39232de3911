import { expect, it } from 'vitest';
import { measureDiscovery } from '../src/discovery/suite.ts';

it('measures renewals, a start beside a full peer, and news to pollers', async () => {
  const lines: string[] = [];
  await measureDiscovery((line) => lines.push(line), {
    instances: 300,
    apps: 20,
    renewSeconds: 0.5,
    pollers: 20,
    changes: 2,
  });
  expect(lines).toEqual([
    expect.stringMatching(/^300 instances in 20 apps renew every 30 s: \d+ renewals\/s take [\d.]+ % of a core/),
    expect.stringMatching(/^a node that starts beside a peer with 300 instances is ready after [\d.]+ s$/),
    expect.stringMatching(/^20 pollers are told of a change within \d+ ms \(p50\), \d+ ms \(p99\), \d+ ms \(all\)$/),
    expect.stringMatching(/^a bare server .* takes \d+ ms \(p50\), \d+ ms \(p99\), \d+ ms \(all\)$/),
  ]);
});
