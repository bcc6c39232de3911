// Compares a released type with its current counterpart.
//
// One question to the compiler, "is this type assignable to that one?", would give wrong answers in both directions. Two builds of a class
// with private members are never assignable to each other. On the other hand, assignability overlooks a removed optional member, and
// compares the parameters of methods in either direction. So both types are taken apart side by side, as the compiler has resolved them,
// and the compiler judges the assignability of the parts that are left: primitives, literals and the types of libraries.
//
// Which way a part has to be assignable depends on who makes the value. A value that a program receives may gain members, and a value
// that it supplies may lose requirements. Each parameter list reverses the flow.
import { type Checker, type Signature, SignatureKind, type Type, TypeFlags } from 'typescript/unstable/sync';
import { Counterparts } from './counterparts.ts';
import type { Incompatibility } from './incompatibility.ts';
import {
  alternativesOf,
  isInstance,
  isMethod,
  isPublic,
  isSamePrimitive,
  isStructured,
  type Member,
  namingSymbolOf,
  type TypeShapes,
} from './type-shape.ts';

/** Whether a program receives the value from Flotilla, or supplies it to Flotilla. */
export type Flow = 'received' | 'supplied';

/** Two types to compare, and how the comparison came to them. */
export interface Pair {
  readonly released: Type;
  readonly current: Type;
  readonly flow: Flow;
  /** The path from the nearest named type or export. */
  readonly place: string;
  /** The path from the entry. */
  readonly route: string;
  /** The generic types that are being taken apart around this pair. */
  readonly generics: readonly number[];
  /** The member by whose values a released variant was divided. The current type has only one of those values. */
  readonly dividedBy?: string | undefined;
}

/** An exported type: its qualified name, and its declared type in both versions. */
export interface ExportedType {
  readonly name: string;
  readonly released: Type;
  readonly current: Type;
}

/** Generic methods can make new types without end, as `Box<T>.map<U>(): Box<U>` does. Deeper levels repeat the first ones. */
const deepestRecursion = 2;
const absent = TypeFlags.Undefined | TypeFlags.Void;

/** Collects the incompatibilities of pairs of types. */
export class TypeComparison {
  readonly #checker: Checker;
  readonly #shapes: TypeShapes;
  readonly #counterparts: Counterparts;
  readonly #exported: ReadonlyMap<number, ExportedType>;
  readonly #report: (found: Incompatibility) => void;
  readonly #seen = new Set<string>();
  readonly #waiting: Pair[] = [];
  /** The ids of the symbols of the released types that the comparison has met, by flow. */
  readonly #met = { received: new Set<number>(), supplied: new Set<number>() };

  /** `exported` holds the release's exported types by the id of their symbol. */
  constructor(
    checker: Checker,
    shapes: TypeShapes,
    exported: ReadonlyMap<number, ExportedType>,
    report: (found: Incompatibility) => void,
  ) {
    this.#checker = checker;
    this.#shapes = shapes;
    this.#counterparts = new Counterparts(checker, shapes);
    this.#exported = exported;
    this.#report = report;
  }

  /** Compares the pairs and everything in them, breadth first, so that each finding has its shortest route. */
  compare(pairs: readonly Pair[]): void {
    this.#waiting.push(...pairs);
    for (const pair of this.#waiting) this.#visit(pair);
    this.#waiting.length = 0;
  }

  /** Whether programs supply values of the released type, and have received none in the pairs that were compared so far. */
  isOnlySupplied(released: Type): boolean {
    const id = namingSymbolOf(released)?.id;
    return id !== undefined && this.#met.supplied.has(id) && !this.#met.received.has(id);
  }

  #descend(from: Pair, step: string, released: Type, current: Type, flow = from.flow, dividedBy?: string): void {
    if (released === current) return;
    this.#waiting.push({
      ...from,
      released,
      current,
      flow,
      dividedBy,
      place: from.place + step,
      route: from.route + step,
    });
  }

  #complain(pair: Pair, step: string, change: string): void {
    this.#report({ place: pair.place + step, change, route: pair.route + step });
  }

  #visit(given: Pair): void {
    const { released, current, flow } = given;
    const ownName = this.#shapes.ownNameOf(released);
    const exported = ownName === undefined ? undefined : this.#exported.get(namingSymbolOf(released)!.id);
    if (ownName !== undefined) this.#met[flow].add(namingSymbolOf(released)!.id);
    const isSameType = ownName !== undefined && ownName === namingSymbolOf(current)?.name;
    const pair = isSameType ? { ...given, place: exported?.name ?? ownName } : given;
    // Unnamed unions and primitives are shared by unrelated places, and each place needs its own finding.
    const isShared = ownName === undefined && (!isStructured(released) || this.#shapes.isForeign(released));
    if (!isShared) {
      const key = `${released.id} ${current.id} ${flow}`;
      if (this.#seen.has(key)) return;
      this.#seen.add(key);
    }
    // A program that supplies a value may declare it by the type's exported name, whatever the parameter's type is now.
    if (exported !== undefined && flow === 'supplied') {
      this.#descend({ ...pair, place: exported.name }, '', exported.released, exported.current);
    }

    if (((released.flags | current.flags) & TypeFlags.Any) !== 0) {
      this.#compareWithAny(pair);
      return;
    }
    // A type that has become generic is used without arguments by released programs.
    const standard = released.isTypeParameter() ? undefined : this.#shapes.defaultOf(current);
    if (standard !== undefined) this.#descend(pair, '', released, standard);
    else if (released.isUnionType() || current.isUnionType()) this.#compareUnions(pair);
    else if (!isStructured(released) || !isStructured(current)) this.#compareLeaves(pair);
    else if (isMethod(released) && isMethod(current)) this.#compareOverloads(pair, SignatureKind.Call);
    else if (this.#shapes.isForeign(released) && this.#shapes.isForeign(current)) this.#compareForeign(pair);
    else this.#compareObjects(pair);
  }

  /** The compiler finds `any` assignable in both directions, and gives it to what it cannot resolve. */
  #compareWithAny(pair: Pair): void {
    const { released, current, flow } = pair;
    const acceptsAll = flow === 'supplied' && (current.flags & TypeFlags.Unknown) !== 0;
    if (released.isErrorType() || current.isErrorType()) {
      this.#complain(
        pair,
        '',
        `has a ${current.isErrorType() ? 'current' : 'released'} type that the compiler cannot resolve`,
      );
    } else if ((current.flags & TypeFlags.Any) === 0 && !acceptsAll) {
      this.#complain(pair, '', `has changed from any to ${this.#shapes.describe(current)}`);
    }
  }

  #compareLeaves(pair: Pair): void {
    const { released, current } = pair;
    const [source, target] = directed(pair, released, current);
    if (this.#checker.isTypeAssignableTo(source, target)) return;
    if (released.isTypeParameter() && current.isTypeParameter()) return;
    // What depends on a type parameter cannot be resolved, and has to be written as it was.
    const [before, now] = [this.#checker.typeToString(released), this.#checker.typeToString(current)];
    if (before !== now) this.#complain(pair, '', `has changed from ${before} to ${now}`);
  }

  /** Takes a library's generic type as a container, such as `Promise` or `Map`: its arguments flow as the container does. */
  #compareForeign(pair: Pair): void {
    const { released, current } = pair;
    const [source, target] = directed(pair, released, current);
    const offered = this.#shapes.membersOf(source);
    const [before, now] = [this.#shapes.argumentsOf(released), this.#shapes.argumentsOf(current)];
    const fits =
      before.length > 0 &&
      now.length > 0 &&
      [...this.#shapes.membersOf(target)].every(([name, { isOptional }]) => isOptional || offered.has(name));
    if (!fits) {
      this.#compareLeaves(pair);
      return;
    }
    for (const [position, argument] of before.slice(0, now.length).entries()) {
      this.#descend(pair, before.length === 1 ? '' : `<${position}>`, argument, now[position]!);
    }
  }

  /** Compares each released variant that was divided with its parts, and returns the other alternatives of both versions. */
  #compareDivided(pair: Pair): [readonly Type[], readonly Type[]] {
    const [before, now] = [alternativesOf(pair.released), alternativesOf(pair.current)];
    const compared = new Set<Type>();
    for (const released of before) {
      const { tag, variants = [] } = this.#counterparts.division(released, now, before) ?? {};
      for (const variant of variants) {
        this.#descend(pair, this.#shapes.describe(variant), released, variant, pair.flow, tag);
        compared.add(released).add(variant);
      }
    }
    return [before.filter((one) => !compared.has(one)), now.filter((one) => !compared.has(one))];
  }

  #compareUnions(pair: Pair): void {
    const [before, now] = this.#compareDivided(pair);
    const [sources, targets] = directed(pair, before, now);
    const matched = new Set<Type>();
    for (const source of sources) {
      let target = this.#counterparts.alternative(source, targets, sources);
      // An alternative that is new resembles some released one, but that one has a closer counterpart.
      const isLookalike =
        pair.flow === 'received' &&
        target !== undefined &&
        isStructured(source) &&
        this.#counterparts.alternative(target, sources, targets) !== source;
      if (isLookalike) target = targets.find((one) => this.#checker.isTypeAssignableTo(source, one));
      // `NoInfer` of a type parameter, or an intersection with one, cannot be resolved, and has to be written as it was.
      if (source.isSubstitutionType() || (source.isIntersectionType() && !isStructured(source))) {
        target ??= targets.find((one) => this.#shapes.describe(one) === this.#shapes.describe(source));
      }
      if (target !== undefined) {
        matched.add(target);
        const [released, current] = directed(pair, source, target);
        const [tag] = before.filter(isStructured).length > 1 ? this.#shapes.tagsOf(released) : [];
        this.#descend(pair, tag === undefined ? '' : `{${tag}}`, released, current);
      } else if (pair.flow === 'supplied') {
        this.#complain(pair, '', `no longer accepts ${this.#shapes.describe(source)}`);
      } else if (!this.#extendsEnumeration(source, before)) {
        this.#complain(pair, '', `may now be ${this.#shapes.describe(source)}`);
      }
    }
    if (pair.flow === 'supplied') return;
    // A comparison with a code or a tag that no longer exists does not compile.
    for (const gone of before.filter((one) => !matched.has(one) && this.#isEnumerated(one))) {
      if (this.#counterparts.alternative(gone, now, before) === undefined) {
        this.#complain(pair, '', `can no longer be ${this.#shapes.describe(gone)}`);
      }
    }
  }

  #isEnumerated(type: Type): boolean {
    return type.isStringLiteralType() || type.isNumberLiteralType() || this.#shapes.tagsOf(type).length > 0;
  }

  /** Whether `added` is one more code among codes, or one more tagged variant among variants. Programs have to expect those. */
  #extendsEnumeration(added: Type, before: readonly Type[]): boolean {
    if (!this.#isEnumerated(added)) return false;
    return before.some(
      (one) => this.#isEnumerated(one) && (isStructured(added) ? isStructured(one) : isSamePrimitive(added, one)),
    );
  }

  #compareObjects(given: Pair): void {
    const { released, current } = given;
    const isGeneric = this.#shapes.argumentsOf(released).length + released.getAliasTypeArguments().length > 0;
    const generic = isGeneric ? namingSymbolOf(released)?.id : undefined;
    if (given.generics.filter((id) => id === generic).length > deepestRecursion) return;
    let pair = generic === undefined ? given : { ...given, generics: [...given.generics, generic] };
    if (pair.flow === 'supplied') {
      const isSameClass = isInstance(released) && released.getSymbol()?.name === current.getSymbol()?.name;
      // An instance that a program passes on was made by the current class, and has all its new members.
      if (isSameClass) pair = { ...pair, flow: 'received' };
      else if (this.#acceptsCurrentClass(pair)) return;
      else if (this.#shapes.isNominal(current)) {
        this.#complain(pair, '', `now has to be an instance of ${namingSymbolOf(current)?.name}`);
        return;
      }
    }
    this.#compareMembers(pair);
    for (const kind of [SignatureKind.Call, SignatureKind.Construct]) this.#compareOverloads(pair, kind);
    const indexes = this.#checker.getIndexInfosOfType(current);
    for (const { keyType, valueType } of this.#checker.getIndexInfosOfType(released)) {
      const index = indexes.find((one) => this.#checker.isTypeAssignableTo(keyType, one.keyType));
      if (index === undefined) this.#complain(pair, '[key]', 'was removed');
      else this.#descend(pair, '[key]', valueType, index.valueType);
    }
  }

  /** Whether a parameter that took instances of an exported class has another type now, which the current class fits. */
  #acceptsCurrentClass({ released, current }: Pair): boolean {
    const exported = isInstance(released) ? this.#exported.get(released.getSymbol()!.id) : undefined;
    if (exported === undefined) return false;
    if (this.#checker.isTypeAssignableTo(exported.current, current)) return true;
    // The compiler cannot judge a type with open type parameters, so only the names of its members are compared.
    const offered = this.#shapes.membersOf(exported.current);
    return (
      this.#shapes.argumentsOf(current).some((argument) => argument.isTypeParameter()) &&
      [...this.#shapes.membersOf(current)].every(([name, { isOptional }]) => isOptional || offered.has(name))
    );
  }

  #compareMembers(pair: Pair): void {
    const [before, now] = [this.#shapes.membersOf(pair.released), this.#shapes.membersOf(pair.current)];
    // A parameter may come to need less of an exported type. The type itself is compared under its own name.
    const exported = pair.flow === 'supplied' ? this.#exported.get(namingSymbolOf(pair.released)?.id ?? -1) : undefined;
    const isNarrowed = exported !== undefined && namingSymbolOf(exported.current) !== namingSymbolOf(pair.current);
    for (const [name, released] of before) {
      const current = now.get(name);
      if (name === pair.dividedBy) continue;
      if (current === undefined && isNarrowed && !released.isOptional) continue;
      if (current === undefined || (current.isProtected && !released.isProtected)) {
        this.#complain(pair, `.${name}`, 'was removed');
      } else this.#compareMember(pair, `.${name}`, released, current);
    }
    for (const [name, { isOptional, isAbstract }] of now) {
      const released = before.get(name);
      const isRequired = pair.flow === 'supplied' && !isOptional && (released?.isOptional ?? true);
      const isAbstractNow = isAbstract && !isOptional && released?.isAbstract !== true;
      if (isRequired || isAbstractNow) this.#complain(pair, `.${name}`, 'is now required');
    }
  }

  #compareMember(pair: Pair, step: string, released: Member, current: Member): void {
    if (pair.flow === 'received') {
      if (current.isReadonly && !released.isReadonly) this.#complain(pair, step, 'is now read-only');
      if (current.isOptional && !released.isOptional && !mayBeAbsent(released.type)) {
        this.#complain(pair, step, 'may now be undefined');
        return;
      }
    } else if (released.isOptional && !current.isOptional) return;
    this.#descend(pair, step, released.type, current.type);
  }

  #compareOverloads(pair: Pair, kind: SignatureKind): void {
    const signaturesOf = (type: Type) => this.#checker.getSignaturesOfType(type, kind).filter(isPublic);
    const [before, now] = [signaturesOf(pair.released), signaturesOf(pair.current)];
    if (before.length > 0 && now.length === 0) {
      this.#complain(pair, '', `can no longer be ${kind === SignatureKind.Call ? 'called' : 'constructed'}`);
      return;
    }
    if (pair.flow === 'supplied' && before.length === 0 && now.length > 0) {
      this.#complain(pair, '', 'now has to be a function');
      return;
    }
    // A caller needs one overload for each that it had; an implementation has to serve every overload that there is now.
    const [offered, needed] = pair.flow === 'received' ? [now, before] : [before, now];
    for (const [position, signature] of needed.entries()) {
      const other =
        offered.length === needed.length ? offered[position]! : this.#counterparts.overload(signature, offered);
      const [released, current] = directed(pair, other, signature);
      if (current.isAbstract && !released.isAbstract) this.#complain(pair, '', 'can no longer be constructed');
      this.#compareSignatures(pair, released, current);
    }
  }

  #compareSignatures(pair: Pair, released: Signature, current: Signature): void {
    const reversed = pair.flow === 'received' ? 'supplied' : 'received';
    const [before, now] = [this.#shapes.parametersOf(released), this.#shapes.parametersOf(current)];
    for (const [position, { name, type, isOptional }] of before.entries()) {
      const parameter = now[position] ?? now.find(({ isRest }) => isRest);
      if (parameter === undefined) this.#complain(pair, `(${name})`, 'was removed');
      else if (pair.flow === 'supplied' || !isOptional || parameter.isOptional) {
        this.#descend(pair, `(${name})`, type, parameter.type, reversed);
      }
    }
    for (const [position, { name, isOptional }] of pair.flow === 'received' ? now.entries() : []) {
      if (!isOptional && (before[position]?.isOptional ?? true)) this.#complain(pair, `(${name})`, 'is now required');
    }
    this.compareConstraints(pair, released.getTypeParameters(), current.getTypeParameters(), reversed);
    const [result, resultNow] = [released, current].map((one) => this.#checker.getReturnTypeOfSignature(one)!);
    // Nobody uses the result of a function that is declared to return `void`.
    const isIgnored = (directed(pair, result!, resultNow!)[1].flags & TypeFlags.Void) !== 0;
    if (!isIgnored) this.#descend(pair, '()', result!, resultNow!);
  }

  /** Compares what type parameters require of their arguments. */
  compareConstraints(pair: Pair, before: readonly Type[], now: readonly Type[], flow: Flow): void {
    const constraintOf = (type: Type) =>
      this.#checker.getConstraintOfTypeParameter(type) ?? this.#checker.getUnknownType();
    for (const [position, parameter] of before.slice(0, now.length).entries()) {
      this.#descend(
        pair,
        `<${parameter.getSymbol()?.name}>`,
        constraintOf(parameter),
        constraintOf(now[position]!),
        flow,
      );
    }
  }
}

/** The released and the current thing as source and target of an assignment. Applied again, it restores the order. */
function directed<T>({ flow }: Pair, released: T, current: T): [T, T] {
  return flow === 'supplied' ? [released, current] : [current, released];
}

function mayBeAbsent(type: Type): boolean {
  return alternativesOf(type).some(({ flags }) => (flags & (absent | TypeFlags.Unknown | TypeFlags.Any)) !== 0);
}
