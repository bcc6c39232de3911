// Documents are handled as text, because `JSON.parse` and `JSON.stringify` would change the digits of long numbers.

/** The fields of a document by name, each value as JSON text. */
export type Members = ReadonlyMap<string, string>;

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g;

/** The text without the white space between its tokens; `undefined` unless it is valid JSON. */
export function compactJson(text: string): string | undefined {
  return isJson(text) ? text.match(tokens)?.join('') : undefined;
}

/** The members of an object; `undefined` for any other text. */
export function membersOf(text: string): Members | undefined {
  if (!(/^\s*\{/.test(text) && isJson(text))) return undefined;
  const members = new Map<string, string>();
  for (let at = text.indexOf('"'); at >= 0;) {
    const nameEnd = endOfString(text, at);
    const name = text.slice(at + 1, nameEnd - 1);
    const from = text.indexOf(':', nameEnd) + 1;
    const end = endOfMember(text, from);
    const value = text.slice(from, end).trim();
    const hasSpaces = (value[0] === '{' || value[0] === '[') && /\s/.test(value);
    members.set(
      name.includes('\\') ? (JSON.parse(`"${name}"`) as string) : name,
      hasSpaces ? (value.match(tokens) as string[]).join('') : value,
    );
    at = text.indexOf('"', end);
  }
  return members;
}

/** The position behind the string that begins at `from` in valid JSON. */
function endOfString(json: string, from: number): number {
  for (let end = json.indexOf('"', from + 1); ; end = json.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (json[end - backslashes - 1] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return end + 1;
  }
}

/** The position of the comma or brace behind the value of a member in valid JSON. */
function endOfMember(json: string, from: number): number {
  for (let at = from, depth = 0; ;) {
    const sign = json[at];
    if (depth === 0 && (sign === ',' || sign === '}')) return at;
    if (sign === '{' || sign === '[') depth += 1;
    else if (sign === '}' || sign === ']') depth -= 1;
    at = sign === '"' ? endOfString(json, at) : at + 1;
  }
}

/** The object with these members, on one line. */
export function objectText(members: Members): string {
  let text = '';
  for (const [name, value] of members) text += `${text && ','}${JSON.stringify(name)}:${value}`;
  return `{${text}}`;
}

/** The text that a JSON value is; `undefined` for another kind of value. */
export function stringOf(json: string): string | undefined {
  return json.startsWith('"') ? (JSON.parse(json) as string) : undefined;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
