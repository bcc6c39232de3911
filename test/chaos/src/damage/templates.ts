import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { silentLogger } from '@flotilla/runtime';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { writeGeneration } from './content.ts';
import type { SubjectName } from './run-plan.ts';
import { type Place, type Running, start } from './subject.ts';
import { untilWhole } from './whole-cluster.ts';

/** Starts a subject, writes a generation, and waits until every replica has it. */
export async function startAndWrite(place: Place, generation: number): Promise<Running> {
  const running = await start(place, silentLogger);
  try {
    if (running.nodes.length > 0) await untilWhole(running.nodes);
    await writeGeneration(running.db, generation);
    if (running.nodes.length > 1) await untilWhole(running.nodes);
    return running;
  } catch (error) {
    await running.stop();
    throw error;
  }
}

/** The directories that runs begin with. Each is made once, from that of the generation before. Calls must not overlap. */
export class Templates {
  readonly #root: string;
  readonly #ports: readonly number[];
  readonly #made = new Set<string>();

  /** The data of a cluster hold its addresses, so that templates are good for their own ports alone. */
  constructor(root: string, ports: readonly number[]) {
    this.#root = root;
    this.#ports = ports;
  }

  /** Fills `to` with the directories that a subject leaves when it is stopped or killed after a generation. */
  async copy(subject: SubjectName, generation: number, isKilled: boolean, to: string): Promise<void> {
    const root = join(this.#root, `${subject}-${generation}-${isKilled ? 'killed' : 'stopped'}`);
    if (!this.#made.has(root)) {
      await rm(root, { recursive: true, force: true });
      if (generation > 1) await this.copy(subject, generation - 1, false, root);
      const place = { subject, root, ports: this.#ports };
      if (isKilled) await writeAndKill(place, generation);
      else await (await startAndWrite(place, generation)).stop();
      this.#made.add(root);
    }
    await cp(root, to, { recursive: true });
  }
}

async function writeAndKill(place: Place, generation: number): Promise<void> {
  const program = fileURLToPath(new URL('./writer-main.js', import.meta.url));
  const writer = new ProcessUnderTest('writer', [program, JSON.stringify(place), String(generation)]);
  try {
    await writer.heard(/written/);
  } finally {
    await writer.stop('SIGKILL');
  }
}
