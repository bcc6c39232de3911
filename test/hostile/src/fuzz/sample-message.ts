import type { Codec, FieldDescription } from '@flotilla/protocol';

/** A message of a type with every field set, down to `depth` levels. */
export function sampleMessage(codec: Codec<unknown>, depth = 3): unknown {
  const valueFor = ({ isBigint, message, type }: FieldDescription): unknown => {
    if (message !== undefined) return sampleMessage(message, depth - 1);
    if (type === 'bytes') return Buffer.from('key');
    if (type === 'string') return 'text';
    if (type === 'bool') return true;
    return isBigint === true ? 300n : 1;
  };
  const fields = codec.fields().filter(({ message }) => message === undefined || depth > 0);
  return codec.create(
    Object.fromEntries(
      fields.map((field) => [field.name, field.isRepeated === true ? [valueFor(field)] : valueFor(field)]),
    ),
  );
}
