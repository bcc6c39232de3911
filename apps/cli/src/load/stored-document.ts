import { utf8TextOf } from '@flotilla/runtime';
import { tupleTextOf } from '@flotilla/transaction';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { StoredEntry } from '../stored-entry.ts';
import { keyNamesOf, keyOf, tupleKeyOf } from './document-key.ts';
import { documentExpiryField } from './expiry-field.ts';
import { hasExtendedJson, mongoKeyField } from './extended-json.ts';
import { type Members, membersOf } from './json-members.ts';

/**
 * An entry as a document that has its key in the field `keyName`, which is added where it is absent, and its expiry in a last field.
 * The fields of a tuple have to be there.
 *
 * @throws {CommandError} when `load` could not make the entry of any document.
 */
export function storedDocument(pair: StoredEntry, keyName: string): Members {
  const refusal = (
    message: string,
    hint = 'without --key, export writes any keys and values, and with --typed also tuples and dates as JSON',
  ) => new CommandError(message, exitCode.badData, { hint });
  const tuple = keyName.includes(',') ? tupleTextOf(pair.key) : undefined;
  const key = tuple ?? utf8TextOf(pair.key);
  if (key === undefined) throw refusal(`the key 0x${Buffer.from(pair.key).toString('hex')} is no text`);
  const keyJson = tuple ?? JSON.stringify(key);
  const members = membersOf(utf8TextOf(pair.value) ?? '');
  if (members === undefined) throw refusal(`the value of ${keyJson} is no JSON object`);
  if (members.has(documentExpiryField) || keyName === documentExpiryField)
    throw refusal(`${keyJson} has a field "${documentExpiryField}", which load would take for its expiry`);
  if ((members.has(mongoKeyField) || keyName === mongoKeyField) && members.values().some(hasExtendedJson))
    throw refusal(`${keyJson} has a field such as "$oid", which load would take for a mark of MongoDB`);
  const { expiresAt } = pair;
  const fields =
    expiresAt === undefined ? members : new Map([...members, [documentExpiryField, JSON.stringify(expiresAt)]]);
  if (tuple !== undefined) {
    const parts = keyNamesOf(keyName, (name) => members.has(name)).map((name) => members.get(name) ?? 'null');
    if (Buffer.from(pair.key).equals(tupleKeyOf(parts) ?? new Uint8Array(0))) return fields;
    throw refusal(`the fields ${keyName} of ${tuple} are ${parts.join().slice(0, 80)}, and not the key`);
  }
  const field = members.get(keyName);
  if (field === undefined) return new Map([[keyName, keyJson], ...fields]);
  if (keyOf(field) === key) return fields;
  throw refusal(
    `the field ${JSON.stringify(keyName)} of ${keyJson} is ${field.slice(0, 40)}, and not the key`,
    'give --key a name that no field has',
  );
}
