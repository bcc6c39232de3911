import { raft_cmdpb } from '@flotilla/protocol';
import { defaultServerConfig } from '@flotilla/server';
import { expect, test } from 'vitest';
import { TestCluster } from './test-cluster.ts';

test('writes that fill the largest request fit into one entry of the log', async () => {
  const { store } = (await TestCluster.start(1)).node(0);
  const led = () => store.status().find(({ leader, region }) => leader !== undefined && region?.endKey.length === 0);
  await expect.poll(led, { timeout: 60_000 }).toBeDefined();
  const { peer, region } = led()!;
  const value = Buffer.alloc(defaultServerConfig.maxRequestBytes / 2);
  const requests = ['ra', 'rb'].map((key) =>
    raft_cmdpb.Request.create({
      cmdType: raft_cmdpb.CmdType.Put,
      put: { cf: 'default', key: Buffer.from(key), value },
    }),
  );
  const header = raft_cmdpb.RaftRequestHeader.create({ regionId: region!.id, regionEpoch: region!.regionEpoch, peer });
  expect(
    (await store.execute(raft_cmdpb.RaftCmdRequest.create({ header, requests }))).response.header?.error,
  ).toBeUndefined();
});
