import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { runCommand } from '../world/command.ts';
import { compileNative } from '../world/native-code.ts';

/** The images are sparse, so they take only the room of what is written. */
const diskBytes = 4 * 2 ** 30;

/** `noauto_da_alloc` turns off ext4's kindness of flushing a file that is renamed over another: the product must not rely on it. */
const mountOptions = 'loop,discard,noinit_itable,noauto_da_alloc';

/** Real ext4 file systems in image files, which share one power supply. Only for a process with a mount namespace of its own. */
export class LoopDisks {
  readonly mountPoints: readonly string[];
  readonly #stopProgram: string;
  #isMounted = false;

  constructor(directory: string, count: number) {
    this.mountPoints = Array.from({ length: count }, (_, disk) => join(directory, `disk-${disk + 1}`));
    this.#stopProgram = compileNative('stop-ext4', 'program', directory);
  }

  /** Removes a directory with the disks in it, although processes may still use them. */
  static removeAllIn(directory: string): void {
    const images = readdirSync(directory).filter((name) => name.endsWith('.img'));
    for (const image of images) spawnSync('umount', ['--lazy', join(directory, basename(image, '.img'))]);
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Replaces the disks with empty ones. */
  format(): void {
    this.#unmount();
    for (const path of this.mountPoints) {
      mkdirSync(path, { recursive: true });
      rmSync(imageOf(path), { force: true });
      writeFileSync(imageOf(path), '');
      truncateSync(imageOf(path), diskBytes);
      runCommand('mkfs.ext4', '-q', '-m', '0', '-E', 'lazy_itable_init=1,lazy_journal_init=1', imageOf(path));
    }
    this.#mount();
  }

  /** Cuts the power: the disks keep only what the kernel has sent to them, and with `keepsJournal` also all changes of names. */
  cutPower(keepsJournal: boolean): void {
    runCommand(this.#stopProgram, keepsJournal ? 'keep-journal' : 'drop-journal', ...this.mountPoints);
  }

  /** Mounts the disks again after a cut. The processes that used them must have ended. */
  restorePower(): void {
    this.#unmount();
    this.#mount();
  }

  #unmount(): void {
    if (this.#isMounted) runCommand('umount', ...this.mountPoints);
    this.#isMounted = false;
  }

  #mount(): void {
    for (const path of this.mountPoints) runCommand('mount', '-o', mountOptions, imageOf(path), path);
    this.#isMounted = true;
  }
}

function imageOf(mountPoint: string): string {
  return `${mountPoint}.img`;
}
