import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { type StorageNode, startStorageNode, testStorageNodeConfig } from '@flotilla/storage-node';
import { onTestFinished, vi } from 'vitest';
import { connect, type Database, open } from '../src/index.ts';

// Everything here ends with the test that asked for it, in the reverse order of its creation.

export async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-database-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

export function closedAfterTest<Part extends { close(): Promise<void> }>(part: Part): Part {
  onTestFinished(() => part.close());
  return part;
}

/** Collects the texts of the process warnings that have a code. */
export function warningsOf(code: string): readonly string[] {
  const texts: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text, options) => {
    if (options?.code === code) texts.push(String(text));
  });
  onTestFinished(() => spy.mockRestore());
  return texts;
}

/** A storage node in this process. */
export async function startNode(): Promise<StorageNode> {
  const config = { ...testStorageNodeConfig, dataDir: await temporaryDirectory() };
  const runtime = createSystemRuntime({ logger: silentLogger });
  return closedAfterTest(await startStorageNode(config, runtime, { version: 'test' }));
}

/** Each way to get a `Database`, by name. */
export const databases: readonly (readonly [string, () => Promise<Database>])[] = [
  ['in memory', async () => closedAfterTest(await open())],
  ['on disk', async () => closedAfterTest(await open(await temporaryDirectory()))],
  ['over the network', async () => closedAfterTest(await connect((await startNode()).addresses.scheduler))],
];

export async function collect<Item>(source: AsyncIterable<Item>): Promise<Item[]> {
  const items: Item[] = [];
  for await (const item of source) items.push(item);
  return items;
}
