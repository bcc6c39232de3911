import { type Codec, type FieldDescription, Reader } from '@flotilla/protocol';
import { toJson } from './json-message.ts';

/** Bytes of a response that one step converts, unless a single value is larger. */
const stepBytes = 32 * 1024;

/**
 * The JSON of an encoded response, as texts of a step's work each, so that a large response is never converted at once. The elements of a
 * list have to follow each other, as every encoder writes them.
 */
export function* responseJson(codec: Codec<object>, pieces: readonly Uint8Array[]): Generator<string> {
  if (pieces.length === 1) return yield* messageJson(codec, pieces[0] as Uint8Array);
  const whole = Buffer.allocUnsafe(pieces.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  for (const piece of pieces) {
    whole.set(piece, end);
    end += piece.length;
    if (piece.length > stepBytes) yield '';
  }
  yield* messageJson(codec, whole);
}

function* messageJson(codec: Codec<object>, bytes: Uint8Array): Generator<string> {
  if (bytes.length <= stepBytes) return yield JSON.stringify(toJson(codec, codec.decode(bytes)));
  let last: FieldDescription | undefined;
  const endOfLast = (): string => (last?.isRepeated === true ? ']' : '');
  for (const run of runsOf(bytes)) {
    const member = memberOf(codec, run);
    if (member === undefined) continue;
    const { field, texts } = member;
    const name = `"${field.protoName}":${field.isRepeated === true ? '[' : ''}`;
    let before = last === undefined ? `{${name}` : last.name === field.name ? ',' : `${endOfLast()},${name}`;
    for (const text of texts) {
      yield before + text;
      before = '';
    }
    last = field;
  }
  yield last === undefined ? '{}' : `${endOfLast()}}`;
}

/** The field of a run and the JSON of its values, without the brackets of a list; `undefined` for a field at its default. */
function memberOf(
  codec: Codec<object>,
  run: Uint8Array,
): { field: FieldDescription; texts: Iterable<string> } | undefined {
  const convert = (bytes: Uint8Array) => {
    const json = toJson(codec, codec.decode(bytes));
    return { json, field: codec.fields().find(({ protoName }) => protoName in json) };
  };
  if (run.length > stepBytes) {
    const reader = Reader.create(run);
    reader.uint32();
    // The tag before an empty message tells the field.
    const { field } = convert(Uint8Array.of(...run.subarray(0, reader.pos), 0));
    if (field?.message !== undefined) return { field, texts: messageJson(field.message, reader.bytes()) };
  }
  const { field, json } = convert(run);
  if (field === undefined) return undefined;
  const text = JSON.stringify(json[field.protoName]);
  return { field, texts: [field.isRepeated === true ? text.slice(1, -1) : text] };
}

/** Cuts a message into runs of occurrences of one field. A run that is larger than a step has one occurrence. */
function* runsOf(bytes: Uint8Array): Generator<Uint8Array> {
  const reader = Reader.create(bytes);
  let [start, tag] = [0, 0];
  while (reader.pos < reader.len) {
    const end = reader.pos;
    const next = reader.uint32();
    reader.skipType(next & 7);
    if (end > start && (next !== tag || reader.pos - start > stepBytes)) {
      yield bytes.subarray(start, end);
      start = end;
    }
    tag = next;
  }
  yield bytes.subarray(start);
}
