import { join, resolve } from 'node:path';
import { type Damage, DamageError } from '@flotilla/engine';

/** The part of the directory that a start has found fault with, by the code of its error. */
const partOfCode: Readonly<Record<string, string>> = {
  engineCorrupted: '.',
  engineNotFound: '.',
  corruptedRecord: '.',
  corrupted: '.',
  notEmpty: 'kv',
  clusterMismatch: 'scheduler',
  storeOutdated: 'kv',
  schedulerDataCorrupted: 'scheduler',
  notASchedulerDatabase: 'scheduler',
};

/** What to do about damage in the directory of a node inside a program. */
export function damageAdvice(directory: string): string {
  const command = `flotilla check --data-dir ${JSON.stringify(resolve(directory))}`;
  return `While the directory is not in use, \`${command}\` lists the damage; --export FILE saves what is whole, and --accept-loss gives up the rest`;
}

/** Gives every way in which a start notices damage one form: a `DamageError` that says what to do. Other errors stay as they are. */
export function nameDamage(error: unknown, directory: string): unknown {
  const damage = damageIn(error, resolve(directory));
  if (damage === undefined) return error;
  const named = new DamageError(damage, resolve(directory), { cause: error });
  named.message += `. ${damageAdvice(directory)}`;
  return named;
}

function damageIn(error: unknown, directory: string): readonly Damage[] | undefined {
  let found: Damage | undefined;
  for (let cause = error; Error.isError(cause); cause = cause.cause) {
    if (cause instanceof DamageError) return cause.damage;
    const { code = '', message, path } = cause as NodeJS.ErrnoException;
    const part = partOfCode[code];
    if (part !== undefined) found ??= { file: path ?? join(directory, part), reason: message, range: undefined };
  }
  return found && [found];
}
