import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openEtcdBackend } from '@flotilla/coordination';
import { mvccpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { readSnapshot } from '../src/index.ts';
import { BoltWriter } from '../src/snapshot/bolt-writer.ts';
import { historyKey } from '../src/snapshot/etcd-record.ts';
import { type MemoryNode, startMemoryNode } from './memory-node.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const everything = { key: Uint8Array.of(0), end: new Uint8Array(0) };
const env = { ...process.env, ETCDCTL_API: '3' };
const hasEtcdctl = spawnSync('etcdctl', ['version'], { env }).status === 0;

function backendOf(node: MemoryNode) {
  const backend = openEtcdBackend({ endpoints: [node.endpoint], runtime });
  onTestFinished(async () => {
    await backend.close();
    await node.close();
  });
  return backend;
}

/** The snapshot as the gateway streams it, put together again. */
async function saveSnapshot(node: MemoryNode, path: string): Promise<void> {
  const response = await fetch(`http://${node.endpoint}/v3/maintenance/snapshot`, { method: 'POST' });
  const lines = (await response.text()).trim().split('\n');
  writeFileSync(path, Buffer.concat(lines.map((line) => Buffer.from(JSON.parse(line).result.blob, 'base64'))));
}

test('a cluster that begins with a snapshot has its keys, revisions and leases', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-snapshot-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const node = await startMemoryNode();
  const source = backendOf(node);
  const { leaseId } = await source.grantLease({ ttlMs: 600_000 });
  for (let count = 0; count < 200; count += 1) {
    const key = Buffer.from(`key ${count % 90}`);
    await source.put({ key, value: Buffer.alloc(count * 10), ...(count % 90 === 5 ? { leaseId } : {}) });
  }
  await source.delete({ key: Buffer.from('key 7') });
  const expected = await source.range(everything);
  let path = join(directory, 'snapshot.db');
  await saveSnapshot(node, path);
  if (hasEtcdctl) {
    // Written again by etcd itself.
    const restored = spawnSync('etcdctl', ['snapshot', 'restore', path, '--data-dir', join(directory, 'etcd')], {
      env,
    });
    expect(restored.status, String(restored.stderr)).toBe(0);
    path = join(directory, 'etcd', 'member', 'snap', 'db');
  } else console.warn('etcdctl is not on the PATH: the snapshot is read as it was written');
  const target = backendOf(await startMemoryNode(readSnapshot(path)));
  expect((await target.range(everything)).kvs).toEqual(expected.kvs);
  expect(await target.leases()).toEqual([leaseId]);
  const { revision } = await target.put({ key: Buffer.from('next'), value: Buffer.alloc(0) });
  expect(revision).toBeGreaterThan(expected.revision);
});

test.each([
  { what: 'a whole history', revisions: [2n, 3n], meta: {}, compacted: 0n },
  { what: 'a history with a gap', revisions: [2n, 5n, 6n], meta: {}, compacted: 5n },
  { what: 'a finished compaction', revisions: [2n, 4n, 5n], meta: { finishedCompactRev: 4n }, compacted: 4n },
  {
    what: 'a compaction under way',
    revisions: [3n, 4n, 5n],
    meta: { finishedCompactRev: 2n, scheduledCompactRev: 4n },
    compacted: 4n,
  },
])('an import of $what is compacted at revision $compacted', async ({ revisions, meta, compacted }) => {
  const path = join(mkdtempSync(join(tmpdir(), 'flotilla-snapshot-')), 'db');
  onTestFinished(() => rmSync(join(path, '..'), { recursive: true }));
  const placeOf = (revision: bigint) => historyKey({ revision, sub: 0n, isDeletion: false });
  const file = await open(path, 'wx');
  const writer = new BoltWriter(file);
  const keys = writer.bucket('key');
  for (const modRevision of revisions) {
    const kv = mvccpb.KeyValue.create({ key: Buffer.from(`${modRevision}`), modRevision, version: 1n });
    await keys.put(placeOf(modRevision), mvccpb.KeyValue.encode(kv));
  }
  await keys.end();
  const state = writer.bucket('meta');
  for (const [name, revision] of Object.entries(meta)) await state.put(Buffer.from(name), placeOf(revision));
  await state.end();
  await writer.finish();
  await file.close();
  let compactRevision: bigint | undefined;
  for await (const piece of readSnapshot(path)) compactRevision = piece.compactRevision;
  expect(compactRevision).toBe(compacted);
});

test('says what is wrong with a file that is no snapshot', async () => {
  const path = join(mkdtempSync(join(tmpdir(), 'flotilla-snapshot-')), 'file');
  onTestFinished(() => rmSync(join(path, '..'), { recursive: true }));
  const read = async (): Promise<void> => {
    for await (const _piece of readSnapshot(path));
  };
  await expect(read()).rejects.toMatchObject({ code: 'notReadable' });
  writeFileSync(path, Buffer.alloc(10_000, 7));
  await expect(read()).rejects.toMatchObject({ code: 'notADatabase' });
});
