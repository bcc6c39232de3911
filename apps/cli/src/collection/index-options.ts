import { fieldOfText, type IndexOptions, type IndexPart } from '@flotilla/transaction';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

/** The flags of `index create` that define the index. */
export interface IndexFlags {
  readonly on: string;
  readonly unique?: boolean | undefined;
  readonly each?: string | undefined;
  readonly ignoreCase?: string | undefined;
  readonly nulls?: string | undefined;
  readonly descending?: string | undefined;
  readonly where?: readonly string[] | undefined;
}

/** The options of `createIndex` that these flags stand for. @throws {CommandError} for flags that do not fit together. */
export function indexOptionsOf(flags: IndexFlags): IndexOptions {
  const paths = pathsIn(flags.on);
  const chosenBy = (flag: string, text: string | undefined): readonly string[] => {
    const chosen = text === undefined ? [] : pathsIn(text);
    const stranger = chosen.find((path) => !paths.includes(path));
    if (stranger === undefined) return chosen;
    throw new CommandError(`${flag} names ${JSON.stringify(stranger)}, which is no field of --on`, exitCode.usage);
  };
  const each = chosenBy('--each', flags.each);
  const ignoreCase = chosenBy('--ignore-case', flags.ignoreCase);
  const nulls = chosenBy('--nulls', flags.nulls);
  const descending = chosenBy('--descending', flags.descending);
  const on = paths.map((path) => ({
    ...sourceOf(path),
    each: each.includes(path),
    ignoreCase: ignoreCase.includes(path),
    nulls: nulls.includes(path),
    descending: descending.includes(path),
  }));
  return { on, unique: flags.unique, where: conditionsIn(flags.where ?? []) };
}

/** `key:0` stands for the first part of a tuple key, as in `--group-by`. */
function sourceOf(path: string): { readonly path: string } | { readonly keyPart: number } {
  const [, position] = /^key:(\d+)$/.exec(path) ?? [];
  return position === undefined ? { path } : { keyPart: Number(position) };
}

function pathsIn(text: string): string[] {
  return text.split(',').map((path) => path.trim());
}

function conditionsIn(texts: readonly string[]): Record<string, IndexPart | null> {
  const conditions = new Map<string, IndexPart | null>();
  for (const text of texts) {
    const at = text.indexOf('=');
    if (at < 1) throw new CommandError(`--where expects path=value, got ${JSON.stringify(text)}`, exitCode.usage);
    const path = text.slice(0, at).trim();
    const value = text.slice(at + 1);
    if (conditions.has(path)) throw new CommandError(`--where names ${JSON.stringify(path)} twice`, exitCode.usage);
    conditions.set(path, value === 'null' ? null : fieldOfText(value));
  }
  return Object.fromEntries(conditions);
}
