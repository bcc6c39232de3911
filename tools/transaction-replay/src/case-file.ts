import { readdir, readFile, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Json } from './message-fields.ts';

/** One step of a case that judges a store. */
export interface CommandStep {
  readonly request: { readonly type: string; readonly [field: string]: Json };
  readonly answer: { readonly [field: string]: Json };
  /** All content afterwards; absent when the step changes nothing. */
  readonly after?: readonly string[];
}

/** A case that judges one region's store. */
export interface CommandCase {
  readonly id: string;
  readonly title?: string;
  readonly given?: readonly string[];
  readonly steps: readonly CommandStep[];
}

/** A case that judges how keys are laid out. */
export type EncodingCase =
  | {
      readonly id: string;
      readonly title: string;
      readonly key: string;
      readonly ts?: string | number;
      readonly bytes: string;
    }
  | {
      readonly id: string;
      readonly title: string;
      readonly ascending: readonly (readonly [string, string | number])[];
    };

/** A case that judges clients and cluster together. */
export interface SessionCase {
  readonly id: string;
  readonly title?: string;
  readonly given?: { readonly [key: string]: string };
  readonly regions?: readonly string[];
  readonly protocol?: '2pc' | 'async' | 'onePhase';
  readonly steps: readonly string[];
  readonly finally: { readonly [key: string]: string };
}

/** Any case, with the features that it needs. */
export type ReplayCase = (CommandCase | EncodingCase | SessionCase) & { readonly needs?: readonly string[] };

/** A file of cases. */
export interface CaseFile {
  readonly path: string;
  readonly cases: readonly ReplayCase[];
  /** Descriptions of the entries that are not valid cases. */
  readonly problems: readonly string[];
}

/** Every file of cases under the folders, by path; a file may stand for a folder. JSON without cases is left out. */
export async function readCases(folders: readonly string[]): Promise<readonly CaseFile[]> {
  const paths = new Set<string>();
  for (const folder of folders) {
    if ((await stat(folder)).isFile()) paths.add(resolve(folder));
    else for (const path of await findFiles(folder)) paths.add(path);
  }
  const files: CaseFile[] = [];
  for (const path of [...paths].sort()) files.push(...(await readCaseFile(path)));
  return files;
}

async function findFiles(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.name.endsWith('.json') && !entry.isDirectory());
  return files.map((entry) => resolve(join(entry.parentPath, entry.name)));
}

async function readCaseFile(path: string): Promise<CaseFile[]> {
  const failure = (problem: string) => [{ path, cases: [], problems: [problem] }];
  let text: string;
  try {
    // The decoder leaves out the mark that some editors put before the text.
    text = new TextDecoder().decode(await readFile(path));
  } catch (error) {
    return failure(`cannot be read: ${(error as Error).message}`);
  }
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch (error) {
    return failure(`not JSON: ${(error as Error).message}`);
  }
  if (typeof content !== 'object' || content === null || !('cases' in content)) return [];
  if (!Array.isArray(content.cases)) return failure('cases: must be a list');
  const all: readonly unknown[] = content.cases;
  const problems = all.flatMap((one, index) => (isCase(one) ? [] : [`case ${index + 1}: has no id`]));
  return [{ path, cases: all.filter(isCase), problems }];
}

function isCase(one: unknown): one is ReplayCase {
  return typeof one === 'object' && one !== null && 'id' in one && typeof one.id === 'string';
}
