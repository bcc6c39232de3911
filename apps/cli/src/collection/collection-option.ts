import { InvalidArgumentError, Option } from 'commander';

const maxNameLength = 128;

/** The option of the commands that work on a collection if one is named. */
export interface InCollection {
  /** The name of the collection. */
  readonly in?: string | undefined;
}

/** The options of the commands that can read the past of a collection. */
export interface ReadPlace extends InCollection {
  readonly at?: Date | undefined;
  /** The name of an index by which the collection is read. */
  readonly by?: string | undefined;
}

/** Reads the name of a collection from the command line. @throws {InvalidArgumentError} */
export function collectionName(text: string): string {
  if (text !== '' && [...text].length <= maxNameLength) return text;
  throw new InvalidArgumentError(`Expected a name of 1 to ${maxNameLength} characters.`);
}

/** Makes the option `--in NAME`. */
export function inOption(description = 'use the keys of this collection'): Option {
  return new Option('--in <collection>', description).argParser(collectionName);
}
