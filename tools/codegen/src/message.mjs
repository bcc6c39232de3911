// Renders one message: its interface, defaults, encoder and decoder.
import { referenceTo } from './reference.mjs';

const SCALARS = {
  bool: { ts: 'boolean', zero: 'false', wire: 0 },
  bytes: { ts: 'Uint8Array', zero: 'emptyBytes', wire: 2 },
  double: { ts: 'number', zero: '0', wire: 1 },
  float: { ts: 'number', zero: '0', wire: 5 },
  int32: { ts: 'number', zero: '0', wire: 0, write: 'writeInt32' },
  uint32: { ts: 'number', zero: '0', wire: 0, write: 'writeUint32' },
  int64: { ts: 'number', zero: '0', wire: 0, big: 'Int64Big', read: 'readInt64', write: 'writeInt64' },
  uint64: { ts: 'number', zero: '0', wire: 0, big: 'Uint64Big', read: 'readUint64', write: 'writeUint64' },
  string: { ts: 'string', zero: "''", wire: 2, read: 'readString' },
};

/** A single message, and a member of a `oneof`, are `undefined` when they are not set. */
function hasDefault(field) {
  return field.repeated || (field.partOf === null && field.resolvedType?.fieldsArray === undefined);
}

/** Everything the templates need to know of one field. */
function describe(protobuf, field, packageName) {
  if (field.map) throw new Error(`${field.fullName}: map fields are not supported`);
  const base = {
    name: field.name,
    id: field.id,
    repeated: field.repeated,
    optional: !hasDefault(field),
    rivals: (field.partOf?.oneof ?? []).filter((name) => name !== field.name),
  };
  if (field.resolvedType instanceof protobuf.Type) {
    const reference = referenceTo(field.resolvedType, packageName);
    return { ...base, kind: 'message', ts: reference, reference, wire: 2 };
  }
  if (field.resolvedType instanceof protobuf.Enum) {
    const reference = referenceTo(field.resolvedType, packageName);
    const zero = Object.entries(field.resolvedType.values).find(([, value]) => value === 0)[0];
    return { ...base, kind: 'enum', ts: reference, reference, wire: 0, zero: `${reference}.${zero}` };
  }
  const scalar = SCALARS[field.type];
  if (scalar === undefined) throw new Error(`${field.fullName}: unsupported field type ${field.type}`);
  const big = scalar.big !== undefined && field.options?.jstype === 'JS_STRING';
  return {
    ...base,
    kind: 'scalar',
    type: field.type,
    ts: big ? 'bigint' : scalar.ts,
    zero: big ? '0n' : scalar.zero,
    wire: scalar.wire,
    read: big ? `read${scalar.big}` : scalar.read,
    write: big ? `write${scalar.big}` : scalar.write,
    big,
  };
}

/** The field as data, for forms other than the wire's. */
function descriptionOf(field, protoName) {
  const parts = [`name: '${field.name}'`, `protoName: '${protoName}'`];
  if (field.kind === 'scalar') parts.push(`type: '${field.type}'`);
  else parts.push(`type: '${field.kind}'`, `${field.kind}: ${field.reference}`);
  if (field.big) parts.push('isBigint: true');
  if (field.repeated) parts.push('isRepeated: true');
  if (field.optional) parts.push('isOptional: true');
  return `{ ${parts.join(', ')} }`;
}

function typeOf(field) {
  if (field.repeated) return `readonly ${field.ts}[]`;
  return field.optional ? `${field.ts} | undefined` : field.ts;
}

function memberOf(field) {
  return `  readonly ${field.name}: ${typeOf(field)};`;
}

/** The value that `create` gives a field. */
function createdValue(field) {
  const given = `fields?.${field.name}`;
  return field.optional ? given : `${given} ?? ${field.repeated ? '[]' : field.zero}`;
}

function readExpression(field) {
  // A message that comes twice is merged: Protocol Buffers, "Encoding", "Last One Wins".
  const earlier = field.repeated ? '' : `, message.${field.name}`;
  if (field.kind === 'message') return `${field.reference}.decodeFrom(reader, readEnd(reader)${earlier})`;
  if (field.kind === 'enum') return `reader.int32() as ${field.reference}`;
  return field.read === undefined ? `reader.${field.type}()` : `${field.read}(reader)`;
}

/** `writer` is an expression that gives the writer, and may write the field's tag first. */
function writeStatement(field, value, writer) {
  if (field.kind === 'message') return `${field.reference}.encodeTo(${value}, ${writer}.fork()).ldelim();`;
  if (field.kind === 'enum') return `${writer}.int32(${value});`;
  return field.write === undefined ? `${writer}.${field.type}(${value});` : `${field.write}(${writer}, ${value});`;
}

function isSetExpression(field, value) {
  if (field.optional) return `${value} !== undefined`;
  if (field.kind === 'scalar' && (field.type === 'bytes' || field.type === 'string')) return `${value}.length > 0`;
  if (field.kind === 'scalar' && field.type === 'bool') return value;
  return `${value} !== ${field.big ? '0n' : '0'}`;
}

function encodeField(field) {
  const value = `message.${field.name}`;
  const tag = (wire) => `writeTag(writer, ${((field.id << 3) | wire) >>> 0})`;
  if (!field.repeated)
    return `    if (${isSetExpression(field, value)}) ${writeStatement(field, value, tag(field.wire))}`;
  if (field.wire === 2) {
    return `    for (const item of ${value}) ${writeStatement(field, 'item', tag(2))}`;
  }
  return `    if (${value}.length > 0) {\n      ${tag(2)}.fork();\n      for (const item of ${value}) ${writeStatement(
    field,
    'item',
    'writer',
  )}\n      writer.ldelim();\n    }`;
}

function decodeField(field) {
  const one = (wire, body) => `        case ${((field.id << 3) | wire) >>> 0}:\n${body}\n          break;`;
  // Of a oneof only the last member counts. Otherwise one member could be checked, and another one run.
  const cleared = field.rivals.map((name) => `\n          message.${name} = undefined;`).join('');
  if (!field.repeated) return one(field.wire, `          message.${field.name} = ${readExpression(field)};${cleared}`);
  const push = `          countPart();\n          message.${field.name}.push(${readExpression(field)});`;
  if (field.wire === 2) return one(2, push);
  const packed = `          for (const stop = readEnd(reader); reader.pos !== stop; ) {
            if (reader.pos > stop) throw new WireError('a packed field runs past its end');
  ${push}\n          }`;
  return `${one(field.wire, push)}\n${one(2, packed)}`;
}

/** Interface, fields, `create`, `encode` and `decode` of one message; `protoNameOf` tells a field's name as it is in its file. */
export function renderMessage(protobuf, type, packageName, protoNameOf) {
  const name = referenceTo(type, packageName);
  // In the order of their numbers, as every other implementation writes them.
  const sorted = [...type.fieldsArray].sort((left, right) => left.id - right.id);
  const fields = sorted.map((field) => describe(protobuf, field, packageName));
  const mutable = fields.map((field) => `${field.name}: ${typeOf(field).replace('readonly ', '')}`);
  // Field by field: a spread over the defaults is a call into V8's runtime, and costs ten times as much. Decoding begins with
  // `create` too: from a literal of constants V8 would go on making objects of an outdated shape once a field has held a large number.
  const given = fields.map((field) => `${field.name}: ${createdValue(field)}`);
  const unused = fields.length === 0;
  return `export interface ${name} {\n${fields.map(memberOf).join('\n')}\n}

export const ${name}: Codec<${name}> = {
  fields() {
    return [${fields.map((field) => descriptionOf(field, protoNameOf(type, field.id))).join(', ')}];
  },
  create(${unused ? '_' : ''}fields) {
    return { ${given.join(', ')} };
  },
  encodeTo(${unused ? '_' : ''}message, writer) {
${fields.map(encodeField).join('\n')}
    return writer;
  },
  encode(message) {
    return encodeWhole(${name}, message);
  },
  decode(bytes) {
    return decodeWhole(${name}, '${packageName}.${name}', bytes);
  },
  decodeFrom(reader, end, earlier) {
    const message = (earlier ?? ${name}.create()) as { ${mutable.join('; ')} };
    while (reader.pos < end) {
      const tag = reader.tag();
      switch (tag) {
${fields.map(decodeField).join('\n')}
        default:
          reader.skipType(tag & 7, 0, tag >>> 3);
      }
    }
    checkEnd(reader, end, '${packageName}.${name}');
    return message;
  },
};
`;
}
