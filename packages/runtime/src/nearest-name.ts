/** Nobody misspells a name by this many characters, and comparing a longer text would take long. */
const maxLength = 64;

/** The name that was probably meant: one that differs in case or by a few letters, or that begins or ends with the other, as `ttlMs` does with `ttl`. */
export function nearestName(given: string, names: readonly string[]): string | undefined {
  if (given.length > maxLength) return undefined;
  const typed = given.toLowerCase();
  let nearest: string | undefined;
  let least = Number.POSITIVE_INFINITY;
  for (const name of names) {
    const known = name.toLowerCase();
    const [shorter, longer] = typed.length < known.length ? [typed, known] : [known, typed];
    const distance = editDistance(typed, known);
    const isPart = shorter.length > 2 && (longer.startsWith(shorter) || longer.endsWith(shorter));
    if (distance < least && (isPart || distance <= Math.ceil(shorter.length / 3))) [nearest, least] = [name, distance];
  }
  return nearest;
}

/** Levenshtein's distance. */
function editDistance(from: string, to: string): number {
  let above = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (let line = 0; line < from.length; line += 1) {
    const row = [line + 1];
    for (let column = 0; column < to.length; column += 1) {
      const replaced = (above[column] as number) + (from[line] === to[column] ? 0 : 1);
      row.push(Math.min(replaced, (above[column + 1] as number) + 1, (row[column] as number) + 1));
    }
    above = row;
  }
  return above[to.length] as number;
}
