import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { API, type Project, SymbolFlags, type Symbol as TypeSymbol } from 'typescript/unstable/sync';
import { type Incompatibility, sentenceOf } from './incompatibility.ts';
import { type ExportedType, type Pair, TypeComparison } from './type-comparison.ts';
import { TypeShapes, typeArgumentRange } from './type-shape.ts';
import { checkoutRoot } from './workspace.ts';

/** The declaration file of each entry, by the name under which programs import the entry. */
export type Entries = ReadonlyMap<string, string>;

/** The settings of a `tsconfig.json` that compiles as strictly as the checkout does, and writes nothing. */
export const strictProject = {
  extends: join(checkoutRoot, 'tsconfig.base.json'),
  compilerOptions: {
    noEmit: true,
    composite: false,
    types: ['node'],
    typeRoots: [join(checkoutRoot, 'node_modules', '@types')],
  },
};

/** Finds everything in the types of the released entries that a program can no longer use with the current entries. */
export function compareEntries(released: Entries, current: Entries): Incompatibility[] {
  return withComparison(released, current, (comparison) => comparison.compare(released, current));
}

/** Finds the names that the current entries export and the released ones do not, each as `entry: name`. */
export function addedNames(released: Entries, current: Entries): string[] {
  return withComparison(released, current, (comparison) =>
    [...current].flatMap(([entry, file]) => {
      const before = released.has(entry) ? comparison.namesOf(released.get(entry)!) : [];
      return comparison.namesOf(file).flatMap((name) => (before.includes(name) ? [] : `${entry}: ${name}`));
    }),
  );
}

function withComparison<Result>(released: Entries, current: Entries, use: (one: EntryComparison) => Result): Result {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-compat-'));
  const api = new API({ cwd: directory });
  try {
    const config = join(directory, 'tsconfig.json');
    const files = [...released.values(), ...current.values()].map((file) => realpathSync(file));
    writeFileSync(config, JSON.stringify({ ...strictProject, files }));
    const [project] = api.updateSnapshot({ openProjects: [config] }).getProjects();
    return use(new EntryComparison(project!));
  } finally {
    api.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Libraries, and the language's own declarations, lie in a `node_modules` folder. So do releases and installed packages of Flotilla. */
function isOwnFile(path: string): boolean {
  if (path.includes('/flotilla/dist/libraries/')) return false;
  const [, inModules] = /.*\/node_modules\/(.*)/.exec(path) ?? [];
  return inModules === undefined ? !path.startsWith('bundled:') : /^(\.cache|@flotilla|flotilla)\//.test(inModules);
}

class EntryComparison {
  readonly #project: Project;
  readonly #found = new Map<string, Incompatibility>();
  readonly #exported = new Map<number, ExportedType>();
  readonly #values: Pair[] = [];
  readonly #namedTypes: Pair[] = [];
  /** Whether the comparison has come to the types that no exported value leads to. */
  #isPastValues = false;
  readonly #types: TypeComparison;

  constructor(project: Project) {
    this.#project = project;
    const shapes = new TypeShapes(project.checker, isOwnFile);
    this.#types = new TypeComparison(project.checker, shapes, this.#exported, (found) => this.#report(found));
  }

  compare(released: Entries, current: Entries): Incompatibility[] {
    for (const [entry, file] of released) {
      const fileNow = current.get(entry);
      if (fileNow === undefined) this.#report({ place: entry, change: 'was removed' });
      else this.#compareModules(entry, '', this.#moduleOf(file), this.#moduleOf(fileNow));
    }
    this.#types.compare(this.#values);
    this.#isPastValues = true;
    // Options and the like have been compared as supplied already, and may come to accept more.
    this.#types.compare(this.#namedTypes.filter(({ released }) => !this.#types.isOnlySupplied(released)));
    return [...this.#found.values()];
  }

  namesOf(file: string): string[] {
    return this.#project.checker.getExportsOfModule(this.#moduleOf(file)).map(({ name }) => name);
  }

  #report(found: Incompatibility): void {
    if (this.#found.has(sentenceOf(found))) return;
    // Worded apart, so that an exception for the type's name does not excuse a function that returns the type.
    const change = this.#isPastValues ? `${found.change} where a program names the type` : found.change;
    this.#found.set(sentenceOf(found), { ...found, change });
  }

  #moduleOf(file: string): TypeSymbol {
    const source = this.#project.program.getSourceFile(realpathSync(file));
    const symbol = source === undefined ? undefined : this.#project.checker.getSymbolAtLocation(source);
    if (symbol === undefined) throw new Error(`the compiler finds no module in ${file}`);
    return symbol;
  }

  #exportsOf(module: TypeSymbol): Map<string, TypeSymbol> {
    const { checker } = this.#project;
    const resolve = (symbol: TypeSymbol) =>
      (symbol.flags & SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol);
    return new Map(checker.getExportsOfModule(module).map((symbol) => [symbol.name, resolve(symbol)]));
  }

  #compareModules(entry: string, prefix: string, module: TypeSymbol, moduleNow: TypeSymbol): void {
    const { checker } = this.#project;
    const now = this.#exportsOf(moduleNow);
    // An export that is marked `export type` has no value, even if it names a class.
    const valuesOf = (one: TypeSymbol) =>
      new Set(checker.getPropertiesOfType(checker.getTypeOfSymbol(one)!).map(({ name }) => name));
    const [values, valuesNow] = [valuesOf(module), valuesOf(moduleNow)];
    for (const [key, released] of this.#exportsOf(module)) {
      const name = prefix + key;
      const current = now.get(key);
      const remove = (what: string) => this.#report({ place: name, change: `${what} from ${entry}` });
      if (checker.isUnknownSymbol(released))
        throw new Error(`the compiler cannot resolve ${name} of the released ${entry}`);
      if (current === undefined || checker.isUnknownSymbol(current)) remove('was removed');
      else if ((released.flags & SymbolFlags.Module) !== 0) this.#compareModules(entry, `${name}.`, released, current);
      else {
        const at = { place: name, route: `${entry}: ${name}` };
        if (values.has(key) && !valuesNow.has(key)) remove('was removed as a value');
        else if (values.has(key)) this.#addValue(at, released, current);
        if ((released.flags & SymbolFlags.Type) === 0) continue;
        if ((current.flags & SymbolFlags.Type) === 0) remove('was removed as a type');
        else this.#addType(at, released, current);
      }
    }
  }

  #addValue(at: Pick<Pair, 'place' | 'route'>, symbol: TypeSymbol, symbolNow: TypeSymbol): void {
    const { checker } = this.#project;
    // A constant such as a limit may get another value: programs that use it still compile.
    const typeOf = (one: TypeSymbol) => {
      const type = checker.getTypeOfSymbol(one)!;
      return type.isLiteralType() ? checker.getBaseTypeOfLiteralType(type)! : type;
    };
    this.#values.push({ ...at, released: typeOf(symbol), current: typeOf(symbolNow), flow: 'received', generics: [] });
  }

  #addType(at: Pick<Pair, 'place' | 'route'>, symbol: TypeSymbol, symbolNow: TypeSymbol): void {
    const { checker } = this.#project;
    const [released, current] = [checker.getDeclaredTypeOfSymbol(symbol), checker.getDeclaredTypeOfSymbol(symbolNow)];
    const [range, rangeNow] = [typeArgumentRange(symbol), typeArgumentRange(symbolNow)];
    if (rangeNow.least > range.least) this.#report({ ...at, change: 'requires more type arguments' });
    if (rangeNow.most < range.most) this.#report({ ...at, change: 'takes fewer type arguments' });
    const pair: Pair = { ...at, released, current, flow: 'received', generics: [] };
    if (released.isClassOrInterface() && current.isClassOrInterface()) {
      this.#types.compareConstraints(pair, released.getTypeParameters(), current.getTypeParameters(), 'supplied');
    }
    if (!this.#exported.has(symbol.id)) this.#exported.set(symbol.id, { name: at.place, released, current });
    this.#namedTypes.push(pair);
  }
}
