import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sentenceOf } from '../src/incompatibility.ts';
import { compareEntries, compileExamples, complaintsAbout } from '../src/index.ts';

/** What is planted; the released declarations; a text in them and its replacement; what the comparison has to find. */
type Plant = readonly [what: string, released: string, from: string, to: string, ...findings: string[]];

const options = 'export interface O { a: string; b?: number } export declare function f(o: O): void;';
const result = 'export interface R { a: string; b?: number } export declare function f(): Promise<R[]>;';
const implemented = 'export interface I { m(a: string): number } export declare function f(i: I): void;';
const klass = `export declare class C { #private; private p; constructor(a: string); x: number; static s(): void; m(a: string | number, b?: number): C }
  export declare function f(c: C): void;`;
const codes = "export type Code = 'a' | 'b'; export declare function f(): Code;";
const variants = "export type V = { t: 'a'; x: number } | { t: 'b'; x: string }; export declare function f(): V;";
const joined = "export declare function f(v: { t: 'a'; x: string } | { t: 'b' | 'c'; y: number }): void;";
const generic =
  'export interface B<T> { get(): T; map<U>(f: (t: T) => U): B<U> } export declare function f(): B<string>;';
const overloads = 'export declare function f(a: string): string; export declare function f(a: number): number;';

const plants: readonly Plant[] = [
  // Removals.
  ['a removed function', options, 'function f', 'function g', 'f was removed from entry'],
  ['a removed type', 'export type T = 1; export type U = 2;', 'export type T = 1;', '', 'T was removed from entry'],
  [
    'a class that is exported as a type',
    'declare class C {} export { C };',
    '{ C }',
    'type { C }',
    'C was removed as a value from entry',
  ],
  [
    'a removed member of a namespace',
    'export declare namespace n { const a: 1; const b: 1 }',
    'const a: 1;',
    '',
    'n.a was removed from entry',
  ],
  ['a removed optional option', options, 'b?: number', '', 'O.b was removed'],
  ['a removed optional field of a result', result, 'b?: number', '', 'R.b was removed'],
  ['a removed static method', klass, 'static s(): void;', '', 'C.s was removed'],
  ['a member that became private', klass, 'x: number', 'private x', 'C.x was removed'],
  ['a member that became read-only', klass, 'x: number', 'readonly x: number', 'C.x is now read-only'],
  ['a constructor that became private', klass, 'constructor', 'private constructor', 'C can no longer be constructed'],
  ['a removed parameter', klass, ', b?: number', '', 'C.m(b) was removed'],
  ['a removed code', codes, "'a' | 'b'", "'a' | 'c'", 'Code can no longer be "b"'],
  ['a removed variant', variants, "t: 'b'", "t: 'c'", 'V can no longer be {t=b}'],
  ['a divided variant', joined, "'b' | 'c'", "'b'; y: number } | { t: 'c'"],
  ['a divided variant that lacks a field', joined, "'b' | 'c'", "'b' } | { t: 'c'", 'f(v){t=b}.y was removed'],
  ['a removed field of a variant', variants, 'x: string', 'y: string', 'V{t=b}.x was removed'],
  [
    'a removed overload',
    overloads,
    'export declare function f(a: number): number;',
    '',
    'f(a) has changed from number to string',
    'f() has changed from number to string',
  ],
  [
    'a removed index signature',
    'export declare const c: { [k: string]: 1 };',
    '[k: string]: 1',
    '',
    'c[key] was removed',
  ],
  [
    'a changed exit code',
    'export declare const exitCode: { readonly usage: 64 };',
    '64',
    '2',
    'exitCode.usage has changed from 64 to 2',
  ],
  [
    'a result that may be null, beside an unchanged NoInfer',
    'export declare function f<T>(a: T, b: NoInfer<T> | undefined): NoInfer<T> | undefined;',
    '): NoInfer<T>',
    '): null | NoInfer<T>',
    'f() may now be null',
  ],
  ['a field that may be missing', result, 'a: string', 'a?: string', 'R.a may now be undefined'],
  ['a result that may be null', codes, '(): Code', '(): Code | null', 'f() may now be null'],
  [
    'a result of another type',
    generic,
    'B<string>',
    'B<number>',
    'B.get() has changed from string to number',
    'B.map(f)(t) has changed from string to number',
  ],
  [
    'a list that became read-only',
    'export declare function f(): string[];',
    'string[]',
    'readonly string[]',
    'f() has changed from string[] to readonly string[]',
  ],
  ['a shorter tuple', 'export declare function f(): [1, 2];', ', 2', '', 'f() has changed from [1, 2] to [1]'],
  [
    'a change in a type that no function uses',
    'export interface T { a: 1 }',
    'a: 1',
    '',
    'T.a was removed where a program names the type',
  ],
  [
    'a type from a module that is gone',
    result,
    'a: string',
    "a: import('gone').A",
    'R.a has a current type that the compiler cannot resolve',
  ],
  // New requirements.
  [
    'a parameter that took anything',
    'export declare function f(a: any): void;',
    'any',
    'string',
    'f(a) has changed from any to string',
  ],
  ['a new required option', options, 'a: string', 'a: string; c: string | undefined', 'O.c is now required'],
  ['an option that became required', options, 'b?', 'b', 'O.b is now required'],
  ['a narrower option', options, 'a: string', "a: 'x'", 'O.a has changed from string to "x"'],
  ['a new member of an implemented interface', implemented, 'm(', 'n(): void; m(', 'I.n is now required'],
  [
    'a wider argument for an implementation',
    implemented,
    'a: string',
    'a: string | number',
    'I.m(a) may now be number',
  ],
  ['a narrower result of an implementation', implemented, ': number', ': 1', 'I.m() has changed from number to 1'],
  ['a narrower parameter of a method', klass, 'string | number', 'string', 'C.m(a) no longer accepts number'],
  ['a parameter that became required', klass, 'b?', 'b', 'C.m(b) is now required'],
  ['a new parameter of a constructor', klass, '(a: string)', '(a: string, z: 1)', 'C(z) is now required'],
  [
    'a new abstract member',
    'export declare abstract class A { a: 1 }',
    'a: 1',
    'a: 1; abstract b(): void',
    'A.b is now required',
  ],
  [
    'a class in place of an interface',
    options,
    'interface O {',
    'declare class O { #private;',
    'O now has to be an instance of O',
  ],
  ['a new type parameter', 'export interface T { a: 1 }', 'T {', 'T<X> {', 'T requires more type arguments'],
  [
    'a new constraint',
    'export declare function f<T>(t: T): void;',
    '<T>',
    '<T extends string>',
    'f<T> has changed from unknown to string',
  ],
  [
    "a new field in the result of a program's callback",
    'export declare function f(make: () => Promise<{ a: 1 }[]>): void;',
    'a: 1',
    'a: 1; b: 1',
    'f(make)().b is now required',
  ],
  [
    'a requirement that only the name of a type has',
    options,
    'b?: number } export declare function f(o: O)',
    'b?: number; c: 1 } export declare function f(o: Partial<O>)',
    'O.c is now required',
  ],
  // Changes that break nothing.
  [
    'a new option beside one that narrows a type parameter',
    'export declare function f<K>(o: { a?: K & string }): void;',
    'string }',
    'string; b?: number }',
  ],
  ['nothing', [klass, variants.replace(' f(', ' g('), generic.replace(' f(', ' h(')].join('\n'), '', ''],
  ['a new optional option', options, 'a: string', 'a: string; c?: 1'],
  ['an option that accepts more', options, 'a: string', 'a?: string | number'],
  ['a new field of a result', result, 'a: string', 'a: string; c: 1'],
  ['a new method of a class that programs pass on', klass, 'x: number', 'x: number; n(): void'],
  ['a renamed private member', klass, 'private p', 'private q'],
  ['a new optional parameter', klass, 'b?: number', 'b?: number, c?: 1'],
  ['a new argument for an implementation', implemented, 'a: string', 'a: string, b: 1'],
  ['a new code', codes, "'a'", "'a' | 'c'"],
  ['a new variant', variants, "{ t: 'a'", "{ t: 'c' } | { t: 'a'"],
  [
    'a later overload with a wider result',
    'export declare function f(): { a: 1 };',
    '{ a: 1 };',
    '{ a: 1; b: 1 }; export declare function f(): { a?: 1 };',
  ],
  [
    'a new first overload with the tag of a released one',
    "export declare function f<T>(o: { t: 'a'; v: T }): T;",
    'export',
    "export declare function f<T>(o: { t: 'a'; v: T; more: 1 }): T[]; export",
  ],
  ['a new overload', overloads, 'export', 'export declare function f(a: boolean): boolean; export'],
  ['a type parameter with a default', 'export interface T { a: string }', 'T { a: string', 'T<X = string> { a: X'],
  [
    'a renamed type that is not exported',
    'interface P { a: 1 } export declare const c: P; export {};',
    'P { a: 1 } export declare const c: P',
    'Q { a: 1 } export declare const c: Q',
  ],
  ['another value of a limit', 'export declare const limit = 1;', '1', '2'],
];

let directory = '';
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-compat-test-'));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

let files = 0;
function entryOf(text: string): Map<string, string> {
  files += 1;
  const file = join(directory, `${files}.d.mts`);
  writeFileSync(file, text);
  return new Map([['entry', file]]);
}

/** All plants share one run of the compiler, each in a namespace of its own. */
let found: string[][] = [];
beforeAll(() => {
  const indexOf = (texts: readonly string[]) => {
    const lines = texts.map((text, position) => {
      entryOf(text);
      return `export * as plant${position} from './${files}.mjs';`;
    });
    return entryOf(lines.join('\n'));
  };
  const all = compareEntries(
    indexOf(plants.map(([, released]) => released)),
    indexOf(plants.map(([, released, from, to]) => released.replace(from, to))),
  );
  found = plants.map((_, position) => {
    const prefix = `plant${position}.`;
    return all
      .map(sentenceOf)
      .filter((sentence) => sentence.startsWith(prefix))
      .map((sentence) => sentence.slice(prefix.length));
  });
  expect(found.flat()).toHaveLength(all.length);
});

test.each(
  plants.map(([what, released, from, , ...findings], position) => ({ what, released, from, findings, position })),
)('$what', ({ released, from, findings, position }) => {
  expect(released).toContain(from);
  expect(found[position]).toEqual(findings);
});

test('a removed entry', () => {
  expect(compareEntries(entryOf('export {};'), new Map()).map(sentenceOf)).toEqual(['entry was removed']);
});

test('an example that no longer compiles is named with the error of the compiler', async () => {
  const examples = [{ place: 'the example', text: "import { f } from 'entry';\nf({ a: undeclared });" }];
  expect(await compileExamples(examples, entryOf(options))).toEqual([]);
  expect(await compileExamples(examples, entryOf(options.replace('b?', 'b')))).toEqual([
    { place: 'the example', change: expect.stringMatching(/^no longer compiles: .*Property 'b' is missing/s) },
  ]);
});

test('an exception covers only what it names, and has to go when nothing needs it', () => {
  const incompatibilities = [
    { place: 'A.a', change: 'was removed' },
    { place: 'A.b', change: 'was removed', route: 'entry: f().b' },
  ];
  expect(complaintsAbout(incompatibilities, [{ findings: ['A.a was removed', /^B\./], reason: 'a test' }])).toEqual([
    'A.b was removed (reached by entry: f().b)',
    'the exception "/^B\\./" is no longer needed',
  ]);
});
