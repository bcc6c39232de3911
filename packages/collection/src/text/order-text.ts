// Orders as people type them into a tool.
import { invalid, shown } from '../call-options.ts';
import type { Direction } from '../rows/where-calls.ts';

/** A quoted name and the path of a total, in which every character is meant. */
const literalParts = /\."(?:[^"\\]|\\.)*"|\(.*\)/gs;

/**
 * The option `orderBy` for texts such as `status` and `cents:desc`. A path in double quotes is taken as it is. The call that gets the option checks the paths.
 * @throws {TransactionError} with code `invalidArgument` for `-cents`, `a,b` or `cents:dsc`, which would sort by a field that no entry has.
 */
export function orderOfTexts(texts: readonly string[]): Record<string, Direction>[] {
  return texts.map((text) => {
    const [, path = text, direction = 'asc'] = /^(.*)[: ](asc|desc)$/is.exec(text) ?? [];
    const quoted = /^"(.*)"$/s.exec(path)?.[1];
    if (quoted === undefined && /^[-+\s]|[,:]|\s$/.test(path.replace(literalParts, '_'))) {
      throw invalid(
        `orderBy: expected one field, as cents or cents:desc, got ${shown(text)}. Repeat the option for several fields. If a field has that name, write '"${path}"'`,
      );
    }
    return { [quoted ?? path]: direction.toLowerCase() as Direction };
  });
}
