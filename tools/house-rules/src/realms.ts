import type { Rule, Violation } from './tree.ts';

const ownChecks = 'packages/runtime/src/realms.ts';

/** `Buffer` is Node's in every realm. The product tests for `DOMException` only where it has made the exception itself. */
const forbidden: readonly (readonly [RegExp, string])[] = [
  [
    /\binstanceof (?:(?:Big)?(?:Int|Uint|Float)\d+(?:Clamped)?Array|(?:Shared)?ArrayBuffer|DataView|Date|(?:Weak)?(?:Map|Set)|RegExp|Promise)\b/,
    'types of node:util',
  ],
  [/\binstanceof Error\b/, 'Error.isError'],
  [/\binstanceof Array\b/, 'Array.isArray'],
  [/\binstanceof Function\b/, 'typeof'],
  [/\binstanceof (?:(?:Aggregate|Range|Syntax|Type)Error|AbortSignal|EventTarget|URL|Object)\b/, ownChecks],
];

/** Realms: under jsdom and in a `vm` context there are two of each built-in class, so the product does not ask `instanceof` of them. */
export const realmsRule: Rule = {
  name: 'realms',
  check: (tree) =>
    tree.files
      .filter(({ path }) => /^(?:packages|apps)\/[^/]+\/(?:src|examples)\/.*\.(?:ts|mjs)$/.test(path))
      .flatMap(({ path, text }) =>
        text.split('\n').flatMap((line, position): Violation[] => {
          if (/^\s*(\*|\/\/|\/\*)/.test(line)) return [];
          const hit = forbidden.find(([pattern]) => pattern.test(line));
          if (hit === undefined) return [];
          return [
            { path, line: position + 1, message: `instanceof fails for a value of another realm; use ${hit[1]}` },
          ];
        }),
      ),
};
