import type { TypeNode } from 'typescript/unstable/ast';
import {
  type Checker,
  ModifierFlags,
  ObjectFlags,
  type Signature,
  SymbolFlags,
  type Type,
  TypeFlags,
  type Symbol as TypeSymbol,
} from 'typescript/unstable/sync';

/** A member of an object type that programs can see. */
export interface Member {
  readonly type: Type;
  readonly isOptional: boolean;
  readonly isReadonly: boolean;
  readonly isAbstract: boolean;
  readonly isProtected: boolean;
}

/** A parameter of a signature. The type of a rest parameter is the type of its elements. */
export interface Parameter {
  readonly name: string;
  readonly type: Type;
  readonly isOptional: boolean;
  readonly isRest: boolean;
}

/** The parts of a declaration's syntax node that say what the checker does not. */
interface Declaration {
  readonly modifierFlags?: ModifierFlags;
  readonly questionToken?: unknown;
  readonly dotDotDotToken?: unknown;
  readonly defaultType?: TypeNode;
  readonly typeParameters?: readonly Declaration[];
}

const primitiveKinds = [TypeFlags.StringLike, TypeFlags.NumberLike, TypeFlags.BigIntLike, TypeFlags.BooleanLike];

/** Asks the compiler what a type consists of. */
export class TypeShapes {
  readonly #checker: Checker;
  readonly #isOwnFile: (path: string) => boolean;
  readonly #members = new Map<Type, ReadonlyMap<string, Member>>();
  readonly #descriptions = new Map<Type, string>();

  /** `isOwnFile` tells the compared packages' files from those of libraries and of the language. */
  constructor(checker: Checker, isOwnFile: (path: string) => boolean) {
    this.#checker = checker;
    this.#isOwnFile = isOwnFile;
  }

  /** The public and protected members, by name. */
  membersOf(type: Type): ReadonlyMap<string, Member> {
    const known = this.#members.get(type);
    if (known !== undefined) return known;
    const symbols = this.#checker.getPropertiesOfType(type).filter((symbol) => !isPrivate(symbol));
    const types = symbols.length === 0 ? [] : this.#checker.getTypeOfSymbol(symbols);
    const members = new Map<string, Member>();
    for (const [position, symbol] of symbols.entries()) {
      const modifiers = declarationOf(symbol)?.modifierFlags ?? 0;
      // The compiler names a member whose key is a symbol `__@name@id`.
      members.set(symbol.name.replace(/^__@(\w+)@\d+$/, '[$1]'), {
        type: types[position]!,
        isOptional: (symbol.flags & SymbolFlags.Optional) !== 0,
        isReadonly:
          (modifiers & ModifierFlags.Readonly) !== 0 ||
          (symbol.flags & SymbolFlags.Accessor) === SymbolFlags.GetAccessor,
        isAbstract: (modifiers & ModifierFlags.Abstract) !== 0,
        isProtected: (modifiers & ModifierFlags.Protected) !== 0,
      });
    }
    this.#members.set(type, members);
    return members;
  }

  /** Whether the type has private members, so that only the class itself and its subclasses make values of it. */
  isNominal(type: Type): boolean {
    return isInstance(type) && this.#checker.getPropertiesOfType(type).some(isPrivate);
  }

  parametersOf(signature: Signature): Parameter[] {
    return signature.getParameters().map((symbol, position) => {
      const declaration = declarationOf(symbol);
      const isRest = signature.hasRestParameter && position === signature.parameters.length - 1;
      return {
        name: symbol.name,
        type: (isRest ? this.#checker.getParameterType(signature, position) : this.#checker.getTypeOfSymbol(symbol))!,
        isOptional: isRest || declaration?.questionToken !== undefined,
        isRest,
      };
    });
  }

  /** The type that a program gets for a type parameter if it gives no argument, or `undefined` if the parameter has no default. */
  defaultOf(parameter: Type): Type | undefined {
    const symbol = parameter.isTypeParameter() ? parameter.getSymbol() : undefined;
    const node = symbol && declarationOf(symbol)?.defaultType;
    return node && this.#checker.getTypeFromTypeNode(node);
  }

  /** The name of a class, interface or alias that the compared packages declare. */
  ownNameOf(type: Type): string | undefined {
    const symbol = namingSymbolOf(type);
    return symbol !== undefined && this.#isOwn(symbol) ? symbol.name : undefined;
  }

  /** Whether the type is an array, a tuple, or a class or interface of a library or of the language. */
  isForeign(type: Type): boolean {
    if (!type.isObjectType() || (type.objectFlags & (ObjectFlags.ClassOrInterface | ObjectFlags.Reference)) === 0) {
      return false;
    }
    const symbol = type.getSymbol();
    return symbol === undefined || !this.#isOwn(symbol);
  }

  /** The type arguments of a generic class or interface, or the elements of a tuple. */
  argumentsOf(type: Type): readonly Type[] {
    if (!type.isTypeReference()) return [];
    const target = type.getTarget();
    const all = this.#checker.getTypeArguments(type);
    // The compiler may append the type of `this`.
    return target.isClassOrInterface() ? all.slice(0, target.getTypeParameters().length) : all;
  }

  /** The members of the object type whose type is one literal, such as `kind: 'put'`, each as `name=value`. */
  tagsOf(type: Type): string[] {
    if (!isStructured(type) || this.isForeign(type)) return [];
    return [...this.membersOf(type)].flatMap(([name, member]) =>
      member.type.isLiteralType() ? [`${name}=${member.type.value}`] : [],
    );
  }

  /** The type as a finding names it. */
  describe(type: Type): string {
    const known = this.#descriptions.get(type);
    if (known !== undefined) return known;
    const [tag] = this.tagsOf(type);
    const description = tag === undefined ? this.#checker.typeToString(type) : `{${tag}}`;
    this.#descriptions.set(type, description);
    return description;
  }

  #isOwn(symbol: TypeSymbol): boolean {
    const [declaration] = symbol.declarations;
    return declaration !== undefined && this.#isOwnFile(declaration.path);
  }
}

/** The symbol of the alias, class or interface by which the type is known. */
export function namingSymbolOf(type: Type): TypeSymbol | undefined {
  const alias = type.getAliasSymbol();
  if (alias !== undefined) return alias;
  const symbol = type.isObjectType() ? type.getSymbol() : undefined;
  const isNamed = symbol !== undefined && (symbol.flags & (SymbolFlags.Class | SymbolFlags.Interface)) !== 0;
  // The type of a class's constructor, or of a constant with an interface's name, has the same symbol as the instances.
  return isNamed && type.isObjectType() && (type.objectFlags & ObjectFlags.Anonymous) === 0 ? symbol : undefined;
}

/** Whether the type is that of the instances of a class. */
export function isInstance(type: Type): boolean {
  const declared = type.isTypeReference() ? type.getTarget() : type;
  return declared.isObjectType() && (declared.objectFlags & ObjectFlags.Class) !== 0;
}

/** Whether the type is that of a method, which consists of nothing but its overloads. */
export function isMethod(type: Type): boolean {
  return ((type.getSymbol()?.flags ?? 0) & SymbolFlags.Method) !== 0;
}

/** Whether the type consists of members and signatures. */
export function isStructured(type: Type): boolean {
  return type.isObjectType() || (type.isIntersectionType() && type.getTypes().every(isStructured));
}

/** Each question to the compiler is a round trip to its process, and the same unions come up again and again. */
const knownAlternatives = new WeakMap<Type, readonly Type[]>();

/** The alternatives of a union, or the type alone. */
export function alternativesOf(type: Type): readonly Type[] {
  if (!type.isUnionType()) return (type.flags & TypeFlags.Never) !== 0 ? [] : [type];
  if (!knownAlternatives.has(type)) knownAlternatives.set(type, type.getTypes());
  return knownAlternatives.get(type)!;
}

/** Whether both types are strings, or both are numbers, bigints or booleans. */
export function isSamePrimitive(one: Type, other: Type): boolean {
  return primitiveKinds.some((kind) => (one.flags & kind) !== 0 && (other.flags & kind) !== 0);
}

/** How many type arguments a program has to give a generic type, and how many it may give. */
export function typeArgumentRange(symbol: TypeSymbol): { readonly least: number; readonly most: number } {
  const parameters = symbol.declarations.flatMap((handle) => (handle.resolve() as Declaration).typeParameters ?? []);
  return { least: parameters.filter(({ defaultType }) => defaultType === undefined).length, most: parameters.length };
}

/** Whether programs outside the class may call the constructor. */
export function isPublic(signature: Signature): boolean {
  const modifiers = (signature.declaration?.resolve() as Declaration | undefined)?.modifierFlags ?? 0;
  return (modifiers & (ModifierFlags.Private | ModifierFlags.Protected)) === 0;
}

function declarationOf(symbol: TypeSymbol): Declaration | undefined {
  return symbol.declarations[0]?.resolve() as Declaration | undefined;
}

function isPrivate(symbol: TypeSymbol): boolean {
  return /^(__)?#/.test(symbol.name) || ((declarationOf(symbol)?.modifierFlags ?? 0) & ModifierFlags.Private) !== 0;
}
