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
  let depth = 0;
  let member: string[] = [];
  for (const token of text.match(tokens)?.slice(1) ?? []) {
    if (depth === 0 && (token === ',' || token === '}')) {
      const [name, _colon, ...value] = member;
      if (name !== undefined) members.set(JSON.parse(name) as string, value.join(''));
      member = [];
      continue;
    }
    if (token === '{' || token === '[') depth += 1;
    if (token === '}' || token === ']') depth -= 1;
    member.push(token);
  }
  return members;
}

/** The object with these members, on one line. */
export function objectText(members: Members): string {
  return `{${[...members].map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(',')}}`;
}

/** The text that a JSON value is; `undefined` for another kind of value. */
export function stringOf(json: string): string | undefined {
  return json.startsWith('"') ? (JSON.parse(json) as string) : undefined;
}

/** The key that a field stands for: its text, or the digits of a whole number. */
export function keyOf(json: string): string | undefined {
  return /^-?\d+$/.test(json) ? json : stringOf(json);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
