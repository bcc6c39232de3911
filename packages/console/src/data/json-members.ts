// The members of a JSON object as they were written. Parsing and printing an object would round its numbers and reorder its fields.

/** The text of each member's value by its name, for the valid JSON of an object. Of two members with one name the last counts. */
export function membersOf(json: string): Map<string, string> {
  const members = new Map<string, string>();
  let [depth, start, name] = [0, 0, ''];
  let isInValue = false;
  for (let at = 0; at < json.length; at++) {
    const sign = json[at];
    if (depth === 1 && isInValue && (sign === ',' || sign === '}')) {
      members.set(name, json.slice(start, at).trim());
      isInValue = false;
    }
    if (sign === '"') {
      const opening = at;
      at = closingQuoteOf(json, opening);
      if (!isInValue) name = JSON.parse(json.slice(opening, at + 1));
    } else if (sign === '{' || sign === '[') depth += 1;
    else if (sign === '}' || sign === ']') depth -= 1;
    else if (sign === ':' && depth === 1) [isInValue, start] = [true, at + 1];
  }
  return members;
}

/** The JSON of an object with these members. */
export function jsonOfMembers(members: ReadonlyMap<string, string>): string {
  return `{${[...members].map(([name, text]) => `${JSON.stringify(name)}:${text}`).join(',')}}`;
}

function closingQuoteOf(json: string, opening: number): number {
  let at = opening + 1;
  while (at < json.length && json[at] !== '"') at += json[at] === '\\' ? 2 : 1;
  return at;
}
