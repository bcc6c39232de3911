import { readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryEngine } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import type { RegionMachine, RegionMachineHost } from '../../src/machine/region-machine.ts';
import { RegionMachines } from '../../src/machine/region-machines.ts';

test('closed machines finish the files that they have begun, and begin no more', async () => {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-machine-files-'));
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  const range = { start: Buffer.from('m'), end: Buffer.from('n') };
  let host: RegionMachineHost | undefined;
  const create = (given: RegionMachineHost) => {
    host = given;
    return { load: async () => {}, close: () => {} } as RegionMachine;
  };
  const machines = new RegionMachines({
    kinds: [{ name: 'idle', range, create }],
    kvEngine: Object.defineProperty(new MemoryEngine(), 'path', { value: path }),
    runtime: new SimulatedWorld(1).createRuntime('store'),
    execute: () => expect.unreachable(),
  });
  machines.attach(metapb.Region.create({ id: 7, startKey: range.start, endKey: range.end }));
  void host?.notes?.write({ isLate: false });
  void host?.cache?.write([Buffer.from('image')]);
  machines.close();
  await machines.filesWritten();
  expect(readdirSync(path).sort()).toEqual(['machine-7.notes', 'machine-7.notes.copy']);
  await host?.notes?.write({ isLate: true });
  expect(await host?.notes?.read()).toMatchObject({ isLate: false });
});
