import { openEtcdBackend } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { coordinationCompliance } from '../../../test/compliance/coordination/compliance-suite.ts';
import { type MemoryNode, startMemoryNode } from './memory-node.ts';

// The client that the package `coordination` has for etcd, and the suite that holds it to its contract there.

const runtime = createSystemRuntime({ logger: silentLogger });
let node: MemoryNode;

beforeAll(async () => {
  node = await startMemoryNode();
});

afterAll(() => node.close());

for (const [part, cases] of Object.entries(coordinationCompliance)) {
  describe(part, () => {
    test.each(cases.map((one) => [one.name, one] as const))('%s', async (_name, one) => {
      const opened: { close(): Promise<void> }[] = [];
      try {
        await one.run({
          open: async () => {
            const backend = openEtcdBackend({ endpoints: [node.endpoint], runtime });
            opened.push(backend);
            return backend;
          },
          sleep: (milliseconds, signal) => runtime.timers.sleep(milliseconds, signal),
        });
      } finally {
        await Promise.all(opened.map((backend) => backend.close()));
      }
    });
  });
}
