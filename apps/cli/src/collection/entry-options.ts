import { Option } from 'commander';

/** The options that say how keys and values of a collection are meant, where its entries do not tell. */
export interface KindOptions {
  readonly keys?: 'tuple' | 'text' | undefined;
  readonly values?: 'structured' | 'text' | undefined;
  /** Writes also what the collection's programs could not read. */
  readonly force?: boolean | undefined;
}

/** The option of the commands that print entries as JSON. */
export interface TypedOption {
  /** Gives keys and documents as JSON values, instead of their stored bytes as text. */
  readonly typed?: boolean | undefined;
}

/** Makes the option `--keys KIND`. */
export function keysOption(): Option {
  const help = 'with --in: how a key such as ["acme", 7] is meant; default: as the present keys are';
  return new Option('--keys <kind>', help).choices(['tuple', 'text']);
}

/** Makes the option `--values KIND`. */
export function valuesOption(): Option {
  const help = 'with --in: whether values may have dates and the like; default: as the present values are';
  return new Option('--values <kind>', help).choices(['structured', 'text']);
}

/** Makes the option `--force`. */
export function forceOption(): Option {
  return new Option('--force', "write also what the collection's programs could not read");
}

/** Makes the option `--typed`. */
export function typedOption(): Option {
  const help = 'with --in: JSON for jq, with each "key" and "document" as a JSON value, tuples and dates included';
  return new Option('--typed', help).conflicts(['hex', 'base64']);
}
