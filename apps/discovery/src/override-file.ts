// The overrides of a node are a checked file of JSON: `format`, and the list `overrides`. An override without a `status` is a removed one.
import { join, resolve } from 'node:path';
import type { OverrideStore } from '@flotilla/discovery/server';
import { reasonOf } from '@flotilla/program';
import { makeDirectoryDurably, readCheckedFile, writeCheckedFile } from '@flotilla/runtime';
import * as z from 'zod';
import { StartError } from './start-error.ts';

const format = 1;
const override = z
  .object({
    env: z.string(),
    appid: z.string(),
    zone: z.string(),
    hostname: z.string(),
    status: z.literal([1, 2]).optional(),
    setAt: z.string().regex(/^\d+$/),
  })
  .transform(({ setAt, status, ...id }) => ({ ...id, status, setAt: BigInt(setAt) }));
const content = z.object({ format: z.literal(format), overrides: z.array(override) });

/**
 * Reads the overrides of the node on a port. Nodes on different ports may share a directory, which is made at the first override.
 *
 * @throws {StartError} when the file cannot be read, or is damaged.
 */
export async function openOverrideFile(dataDir: string, port: number): Promise<OverrideStore> {
  const directory = resolve(dataDir);
  const path = join(directory, `overrides-${port}.json`);
  const refuse = (reason: string): never => {
    throw new StartError('invalidOptions', `cannot read the overrides in ${path}: ${reason}`);
  };
  const file = await readCheckedFile(path, () => undefined).catch((cause: unknown) => refuse(reasonOf(cause)));
  if (file.type === 'damaged') refuse('the file is damaged; delete it and its copy to start without them');
  const stored = file.type === 'read' ? content.safeParse(file.record).data : { overrides: [] };
  return {
    initial: (stored ?? refuse('the file has the format of a later release')).overrides,
    async save(overrides) {
      try {
        await makeDirectoryDurably(directory);
        await writeCheckedFile(path, {
          format,
          overrides: overrides.map((one) => ({ ...one, setAt: `${one.setAt}` })),
        });
      } catch (cause) {
        throw new Error(`cannot write ${path}: ${reasonOf(cause)}; give the node a writable --data-dir`, { cause });
      }
    },
  };
}
