import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compileNative } from '../world/native-code.ts';

/** A moment for a cut: just before or just after a process takes a step for the `count`-th time. */
export interface Aim {
  readonly step: string;
  readonly side: 'before' | 'after';
  readonly count: number;
}

/** Whether a step is LevelDB's switch of log files, or one of the first syncs after that. */
export function isAtLogSwitch(step: string): boolean {
  return step.includes('log switch');
}

/**
 * Whether a cut at a step of a small run does not stand in for one at the full size. A small run fills no segment of the raft log. And the
 * first sync after a log switch, which has to cover the previous log too, is also cut at the product's own write buffer.
 */
export function needsFullSize(step: string): boolean {
  return / data\/log(\/|$)|number 1 since a log switch/.test(step);
}

/** Follows the syncs, renames and log switches of processes, and stops a process at one of them. See `native/disk-steps.c`. */
export class DiskSteps {
  readonly #library: string;
  readonly #control: string;

  constructor(directory: string) {
    this.#library = compileNative('disk-steps', 'library', directory);
    this.#control = join(directory, 'steps');
  }

  /** The environment of a process whose files lie below `root`. With io_uring, Node would bypass the C library. */
  environment(root: string): Record<string, string> {
    return {
      LD_PRELOAD: this.#library,
      DISK_STEPS_ROOT: root,
      DISK_STEPS_CONTROL: this.#control,
      UV_USE_IO_URING: '0',
    };
  }

  /** Forgets the steps so far. Processes that start from now on stop at `aim`. */
  reset(aim?: Aim): void {
    rmSync(this.#control, { recursive: true, force: true });
    mkdirSync(this.#control);
    if (aim !== undefined) writeFileSync(join(this.#control, 'aim'), `${aim.count} ${aim.side} ${aim.step}\n`);
  }

  /** Whether a process has stopped at the aim. */
  get isReached(): boolean {
    return existsSync(join(this.#control, 'reached'));
  }

  /** For each step since the reset, the most times that one process took it. */
  counts(): Map<string, number> {
    const most = new Map<string, number>();
    for (const name of readdirSync(this.#control).filter((each) => each.startsWith('steps.'))) {
      const counts = new Map<string, number>();
      for (const step of readFileSync(join(this.#control, name), 'utf8').split('\n').slice(0, -1)) {
        const count = (counts.get(step) ?? 0) + 1;
        counts.set(step, count);
        most.set(step, Math.max(count, most.get(step) ?? 0));
      }
    }
    return most;
  }
}
