// Tells which fields were added to a message after its first release. Programs that were written before do not give those fields, so
// they are optional in the message's interface.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { referenceTo } from './reference.mjs';

/** Reads `released-fields.txt` of a folder of .proto files: on each line a message, then the fields of its first release. */
export function readLaterFields(protoDirectory) {
  const file = join(protoDirectory, 'released-fields.txt');
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split(/\r?\n/) : [];
  const released = new Map(lines.map((line) => line.split(' ')).map(([name, ...fields]) => [name, fields]));

  /** Whether the field came after the first release of its message. A message that is not released yet has no such fields. */
  const isLater = (field) => released.get(referenceTo(field.parent))?.includes(field.name) === false;

  /** Whether the message, or one inside it, has a later field with a default. Decoding gives more than the interface promises then. */
  const hasWholeForm = (type, seen = new Set()) => {
    if (type?.fieldsArray === undefined || seen.has(type)) return false;
    seen.add(type);
    return type.fieldsArray.some(
      (field) => (isLater(field) && hasDefault(field)) || hasWholeForm(field.resolvedType, seen),
    );
  };
  return { isLater, hasWholeForm };
}

/** A single message, and a member of a `oneof`, are `undefined` when they are not set. */
export function hasDefault(field) {
  return field.repeated || (field.partOf === null && field.resolvedType?.fieldsArray === undefined);
}
