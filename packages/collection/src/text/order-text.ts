// Orders as people type them into a tool.
import type { Direction } from '../rows/where-calls.ts';

/** The option `orderBy` for texts such as `status` and `cents:desc`. The call that gets it checks the paths. */
export function orderOfTexts(texts: readonly string[]): Record<string, Direction>[] {
  return texts.map((text) => {
    const [, path = text, direction = 'asc'] = /^(.*)[: ](asc|desc)$/is.exec(text) ?? [];
    return { [path]: direction.toLowerCase() as Direction };
  });
}
