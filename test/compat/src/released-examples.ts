import { execFile } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Entries, strictProject } from './entry-comparison.ts';
import type { Incompatibility } from './incompatibility.ts';
import { compiler } from './released-build.ts';
import { checkoutRoot } from './workspace.ts';

/** A TypeScript block of a Markdown file. */
export interface Example {
  /** The file and the line at which the block begins. */
  readonly place: string;
  readonly text: string;
}

/** The examples in the Markdown files below `root` that import Flotilla, and no file by its path. */
export async function examplesIn(root: string, folder = ''): Promise<Example[]> {
  const found: Example[] = [];
  for (const entry of await readdir(join(root, folder), { withFileTypes: true })) {
    const path = `${folder}${entry.name}`;
    if (entry.isDirectory() && !/^(node_modules|dist)$/.test(entry.name))
      found.push(...(await examplesIn(root, `${path}/`)));
    if (!entry.name.endsWith('.md')) continue;
    const markdown = await readFile(join(root, path), 'utf8');
    for (const { 1: text = '', index } of markdown.matchAll(/^```ts\r?\n(.*?)^```/gms)) {
      if (!/from '@?flotilla\b/.test(text) || text.includes("from '.")) continue;
      found.push({ place: `the example at ${path}:${markdown.slice(0, index).split('\n').length}`, text });
    }
  }
  return found;
}

/** Compiles examples against the entries. Each error is one incompatibility. */
export async function compileExamples(examples: readonly Example[], entries: Entries): Promise<Incompatibility[]> {
  // Inside the checkout, so that the examples find its libraries.
  const directory = await mkdtemp(join(checkoutRoot, 'node_modules', '.flotilla-examples-'));
  try {
    for (const [position, { text }] of examples.entries()) await writeFile(join(directory, `${position}.mts`), text);
    const paths = Object.fromEntries([...entries].map(([name, file]) => [name, [file]]));
    const compilerOptions = {
      ...strictProject.compilerOptions,
      paths,
      declaration: false,
      declarationMap: false,
      noUnusedLocals: false,
      noUnusedParameters: false,
    };
    const files = examples.map((_, position) => `${position}.mts`);
    await writeFile(join(directory, 'tsconfig.json'), JSON.stringify({ ...strictProject, compilerOptions, files }));
    const output = await new Promise<string>((resolve) => {
      execFile(process.execPath, [compiler, '--pretty', 'false'], { cwd: directory }, (error, stdout) => {
        resolve(error === null ? '' : stdout || error.message);
      });
    });
    // The further lines of an error are indented.
    const errors = output.split(/\r?\n(?=\S)/).filter((error) => error.trim() !== '');
    // Some examples use variables that they do not declare.
    return errors
      .filter((error) => !/ error TS(2304|18004):/.test(error))
      .map((error) => {
        const [, position, reason = error] = /^(\d+)\.mts\S* error (.*)/s.exec(error) ?? [];
        return {
          place: examples[Number(position)]?.place ?? 'an example',
          change: `no longer compiles: ${reason.trim()}`,
        };
      });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
