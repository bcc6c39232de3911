/** Header fields by their names. A name with several values has a list. */
export type HeaderFields = Readonly<Record<string, string | readonly string[]>>;

/** The instruction that empties the peer's HPACK table and leaves it no room: RFC 7541, 6.3. */
export const emptyTable = Buffer.of(0x20);

/** A field written out, with a name of its own or with the number of one in the static table. */
export function literal(name: string | number, value: string, isRemembered = false): Buffer {
  const prefix = isRemembered ? 6 : 4;
  const kind = isRemembered ? 0x40 : 0;
  const start = typeof name === 'number' ? integer(kind, prefix, name) : Buffer.concat([Buffer.of(kind), text(name)]);
  return Buffer.concat([start, text(value)]);
}

/** Fields written out, which leave the peer's table as it is. */
export function literals(fields: HeaderFields): Buffer {
  const named = Object.entries(fields).flatMap(([name, values]) =>
    [values].flat().map((value) => literal(name, value)),
  );
  return Buffer.concat(named);
}

function text(value: string): Buffer {
  const bytes = Buffer.from(value, 'latin1');
  return Buffer.concat([integer(0, 7, bytes.length), bytes]);
}

/** A number in the last `prefix` bits of a byte, and in more bytes where it is larger: RFC 7541, 5.1. */
function integer(kind: number, prefix: number, value: number): Buffer {
  const most = 2 ** prefix - 1;
  if (value < most) return Buffer.of(kind | value);
  const bytes = [kind | most];
  let rest = value - most;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) | 0x80);
  return Buffer.from([...bytes, rest]);
}
