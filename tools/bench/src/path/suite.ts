import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Workshop } from '../cluster/workshop.ts';

/** What one put of a single caller passes under `open`, in Flotilla's own code. */
export interface PathCount {
  readonly name: string;
  readonly files: number;
  readonly functions: number;
  readonly calls: number;
  readonly promises: number;
  /** The callbacks that wait for a turn of the event loop. */
  readonly immediates: number;
}

const columns = ['files', 'functions', 'calls', 'promises', 'immediates'] as const;

/** Counts what a put passes, by V8's coverage. */
export async function runPathSuite(print: (line: string) => void): Promise<void> {
  // Tests run this module from its source, and processes are built.
  const program = fileURLToPath(new URL('../../dist/path/counting-process.js', import.meta.url));
  const workshop = new Workshop();
  try {
    const { stdout } = await promisify(execFile)(process.execPath, [program, workshop.directoryOf('data')]);
    const counts = JSON.parse(stdout) as readonly PathCount[];
    const head = ['under `open`', ...columns];
    const rows = counts.map((count) => [count.name, ...columns.map((column) => count[column])]);
    for (const cells of [head, head.map(() => '---'), ...rows]) print(`| ${cells.join(' | ')} |`);
  } finally {
    await workshop.clear();
  }
}
