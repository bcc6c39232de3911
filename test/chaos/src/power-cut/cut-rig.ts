import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { packageEnvironment } from '../package-under-test.ts';
import type { Cut } from './cut-plan.ts';
import { DiskSteps, isAtLogSwitch } from './disk-steps.ts';
import { type KeyState, Ledger, parseJournal } from './ledger.ts';
import { type Size, valueBytes } from './load.ts';
import { LoopDisks } from './loop-disks.ts';
import { clusterSubject, embeddedSubject, type Subject, type SubjectName } from './subject.ts';

const clientProgram = fileURLToPath(new URL('./client-main.js', import.meta.url));
/** A run that has written nothing for so long has failed. */
const stallMs = 120_000;

/** What came of one power cut. */
export interface CutOutcome {
  /** False for an aimed cut whose step did not come; the power was cut after two runs' bytes then. */
  readonly isReached: boolean;
  readonly acknowledged: number;
  /** How often each step was taken before the cut. */
  readonly steps: ReadonlyMap<string, number>;
  /** Empty when the product started again and has every acknowledged write. */
  readonly complaints: readonly string[];
}

/** Runs the product under writes on disks of its own, cuts their power, and checks what is left. */
export class CutRig {
  readonly #subject: Subject;
  readonly #disks: LoopDisks;
  readonly #steps: DiskSteps;
  readonly #journalPath: string;
  #ledger = new Ledger();
  #round = 0;

  private constructor(subject: Subject, disks: LoopDisks, steps: DiskSteps, directory: string) {
    this.#subject = subject;
    this.#disks = disks;
    this.#steps = steps;
    this.#journalPath = join(directory, 'writer.log');
  }

  /** Disk images and logs go to `directory`. @throws {SystemCommandError} where there is no gcc. */
  static async create(name: SubjectName, size: Size, directory: string): Promise<CutRig> {
    const disks = new LoopDisks(directory, name === 'embedded' ? 1 : 3);
    const steps = new DiskSteps(directory);
    const subject =
      name === 'embedded'
        ? embeddedSubject(disks.mountPoints[0] as string, steps, size)
        : await clusterSubject(disks.mountPoints, steps, size, directory);
    return new CutRig(subject, disks, steps, directory);
  }

  /** @throws {SystemCommandError} where disks cannot be made or stopped. */
  async play({ isOnNewDisks, keepsJournal, moment }: Cut): Promise<CutOutcome> {
    if (isOnNewDisks) {
      this.#disks.format();
      this.#ledger = new Ledger();
    }
    const isAimed = typeof moment !== 'number';
    this.#steps.reset(isAimed ? moment : undefined);
    // Each change of the configuration is synced. It would take the place of the first sync that records raw keys as durable.
    const job = isAimed && isAtLogSwitch(moment.step) ? 'write' : 'write-and-configure';
    const processes = [...this.#subject.spawn(), this.#spawnWriter(job)];
    const stall = await this.#awaitMoment(processes, isAimed ? 2 : moment);
    const problems = [...endsAmong(processes, 'before the cut'), ...(stall === undefined ? [] : [stall])];
    // A stopped process acknowledges nothing more, so every acknowledgement in the journal was given before the cut.
    for (const each of processes) each.signal('SIGSTOP');
    this.#disks.cutPower(keepsJournal);
    await killAll(processes);
    this.#disks.restorePower();
    const acknowledged = this.#ledger.record(readFileSync(this.#journalPath, 'utf8'));
    const seen = { isReached: !isAimed || this.#steps.isReached, steps: this.#steps.counts() };
    return { ...seen, acknowledged, complaints: problems.length === 0 ? await this.#audit() : problems };
  }

  #spawnWriter(job: 'write' | 'write-and-configure'): ProcessUnderTest {
    this.#round += 1;
    writeFileSync(this.#journalPath, '');
    const { clientArguments, clientEnvironment, keysPerWriter } = this.#subject;
    const args = [clientProgram, job, ...clientArguments, String(this.#round), String(keysPerWriter)];
    return new ProcessUnderTest('the writer', args, {
      environment: { ...packageEnvironment, ...clientEnvironment },
      logPath: this.#journalPath,
    });
  }

  /** Waits for the aim, the end of a process, or until a share of a run's bytes is acknowledged. Returns a complaint if writes stall. */
  async #awaitMoment(processes: readonly ProcessUnderTest[], share: number): Promise<string | undefined> {
    const wanted = (share * this.#subject.runBytes) / valueBytes;
    let progress = { acknowledged: 0, atMs: performance.now() };
    for (let turn = 1; !this.#steps.isReached; turn += 1) {
      await sleep(2);
      if (turn % 25 !== 0) continue;
      if (processes.some(({ hasEnded }) => hasEnded)) break;
      const acknowledged = parseJournal(readFileSync(this.#journalPath, 'utf8')).filter((line) => line.isAcknowledged);
      if (acknowledged.length >= wanted) break;
      if (acknowledged.length > progress.acknowledged) {
        progress = { acknowledged: acknowledged.length, atMs: performance.now() };
      } else if (performance.now() - progress.atMs > stallMs) return `no write was acknowledged for ${stallMs} ms`;
    }
    return undefined;
  }

  async #audit(): Promise<string[]> {
    this.#steps.reset();
    const processes = this.#subject.spawn();
    try {
      await this.#subject.ready();
      const args = [clientProgram, 'read', ...this.#subject.clientArguments];
      const reader = new ProcessUnderTest('the reader', args, { environment: packageEnvironment });
      const { code, errors, output } = await reader.ended;
      if (code !== 0)
        return [
          ...endsAmong(processes, 'after the cut'),
          `the data cannot be read: ${reader.describeState()}: ${errors}`,
        ];
      const found = new Map(JSON.parse(output.toString()) as [string, KeyState][]);
      const complaints = [...this.#ledger.audit(found), ...(await this.#subject.inspect())];
      return [...endsAmong(processes, 'after the cut'), ...complaints];
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return [...endsAmong(processes, 'after the cut'), `the cluster does not come back: ${reason}`];
    } finally {
      await killAll(processes);
    }
  }
}

function endsAmong(processes: readonly ProcessUnderTest[], when: string): string[] {
  return processes.filter(({ hasEnded }) => hasEnded).map((each) => `${when}, ${each.describeState()}`);
}

async function killAll(processes: readonly ProcessUnderTest[]): Promise<void> {
  await Promise.all(processes.map((each) => each.stop('SIGKILL')));
}
