// Finds the key in an encoded request of etcd's protocol without decoding it. Encoders write fields in the order of their numbers, so the
// key, or the message that has it, comes first. In any other request no key is found.

const lengthDelimited = 2;
/** `Compare.key`, which follows two enums. */
const comparedKey = 3;
/** The fields of `TxnRequest`. */
const [compare, success] = [1, 2];

/** The key of a range, a put or a delete. That of a transaction is its first compared key, or else the key of its first operation. */
export function keyOfEtcdRequest(request: Uint8Array, isTxn: boolean): Uint8Array | undefined {
  if (!isTxn) return fieldOf(request, 1);
  const compared = fieldOf(request, compare);
  if (compared !== undefined) return fieldOf(compared, comparedKey);
  const operation = fieldOf(request, success);
  const inner = operation && (fieldOf(operation, 1) ?? fieldOf(operation, 2) ?? fieldOf(operation, 3));
  return inner && fieldOf(inner, 1);
}

/** The key of a `coordinationpb.Query`, if `isRead`, or else of a `coordinationpb.Command`. Both wrap etcd's requests. */
export function keyOfMachineCall(payload: Uint8Array, isRead: boolean): Uint8Array | undefined {
  const field = (payload[0] ?? 0) >> 3;
  const txn = isRead ? 2 : 3;
  const request = field <= txn ? fieldOf(payload, field) : undefined;
  return request && keyOfEtcdRequest(request, field === txn);
}

/** The bytes of a field that only numbers of one byte precede. */
function fieldOf(message: Uint8Array, field: number): Uint8Array | undefined {
  let at = 0;
  while (at < 2 * comparedKey && ((message[at] ?? 1) & 0x87) === 0 && (message[at + 1] ?? 0x80) < 0x80) at += 2;
  if (message[at] !== ((field << 3) | lengthDelimited)) return undefined;
  let length = 0;
  for (let shift = 0; shift < 28; shift += 7) {
    at += 1;
    const byte = message[at] ?? 0x80;
    length |= (byte & 0x7f) << shift;
    if (byte < 0x80) return message.subarray(at + 1, at + 1 + length);
  }
  return undefined;
}
