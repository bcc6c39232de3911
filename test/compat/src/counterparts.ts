import { type Checker, type Signature, type Type, TypeFlags } from 'typescript/unstable/sync';
import { alternativesOf, isStructured, namingSymbolOf, type TypeShapes } from './type-shape.ts';

const unresolved = TypeFlags.TypeParameter | TypeFlags.Conditional | TypeFlags.IndexedAccess | TypeFlags.Index;

/** Alternatives of a union and overloads have no names. This class finds the one in the other version that stands for a given one. */
export class Counterparts {
  readonly #checker: Checker;
  readonly #shapes: TypeShapes;

  constructor(checker: Checker, shapes: TypeShapes) {
    this.#checker = checker;
    this.#shapes = shapes;
  }

  /** The alternative among `targets` that stands for `source`, one of `sources`, in the other version. */
  alternative(source: Type, targets: readonly Type[], sources: readonly Type[]): Type | undefined {
    if (targets.includes(source)) return source;
    const assignable = () => targets.find((target) => this.#checker.isTypeAssignableTo(source, target));
    if ((source.flags & unresolved) !== 0) {
      const standard = this.#shapes.defaultOf(source);
      const alike = targets.find(({ flags }) => flags === source.flags);
      return alike ?? (standard === undefined ? assignable() : this.alternative(standard, targets, [standard]));
    }
    const generic = targets.find((target) => this.#shapes.defaultOf(target) !== undefined);
    if (generic !== undefined && isStructured(source) && !targets.some(isStructured)) return generic;
    if (!isStructured(source)) return assignable();
    const objects = targets.filter(isStructured);
    if (objects.length === 1 && sources.filter(isStructured).length === 1) return objects[0];
    const name = namingSymbolOf(source)?.name;
    const namesakes = objects.filter((target) => name !== undefined && namingSymbolOf(target)?.name === name);
    const candidates = (namesakes.length > 0 ? namesakes : objects).filter((target) => this.#tagsAgree(source, target));
    const likeness = (target: Type) => this.#likeness(source, target);
    return candidates.sort((one, other) => likeness(other) - likeness(one))[0] ?? assignable();
  }

  /** The variants into which `source` was divided, one for each value of its member `tag`; `undefined` unless each value has a new one. */
  division(
    source: Type,
    targets: readonly Type[],
    sources: readonly Type[],
  ): { readonly tag: string; readonly variants: Type[] } | undefined {
    if (!isStructured(source) || targets.includes(source)) return undefined;
    for (const [tag, { type }] of this.#shapes.membersOf(source)) {
      const values = alternativesOf(type);
      if (values.length < 2) continue;
      const variants = values.flatMap((value) => {
        if (!value.isStringLiteralType()) return [];
        const hasTag = (one: Type) => this.#shapes.tagsOf(one).includes(`${tag}=${value.value}`);
        return sources.some(hasTag) ? [] : (targets.find(hasTag) ?? []);
      });
      if (variants.length === values.length) return { tag, variants };
    }
    return undefined;
  }

  /** The share of members that two object types have in common. A member counts double if its type reads the same in both. */
  #likeness(one: Type, other: Type): number {
    const [members, others] = [this.#shapes.membersOf(one), this.#shapes.membersOf(other)];
    let common = this.#shapes.describe(one) === this.#shapes.describe(other) ? 1 : 0;
    for (const [name, { type }] of members) {
      const counterpart = others.get(name)?.type;
      if (counterpart !== undefined)
        common += this.#shapes.describe(type) === this.#shapes.describe(counterpart) ? 2 : 1;
    }
    return common / (members.size + others.size + 1);
  }

  #tagsAgree(source: Type, target: Type): boolean {
    const others = this.#shapes.membersOf(target);
    return [...this.#shapes.membersOf(source)].every(([name, { type }]) => {
      const other = others.get(name)?.type;
      if (other === undefined) return !type.isLiteralType();
      const values = alternativesOf(type);
      if (values.length === 0 || !values.every((one) => one.isLiteralType())) return true;
      return values.some((one) => this.#checker.isTypeAssignableTo(one, other));
    });
  }

  /** The overload whose parameters are most like those of `signature`. Of equal ones a call takes the first. */
  overload(signature: Signature, overloads: readonly Signature[]): Signature {
    const partsOf = (one: Signature) => this.#shapes.parametersOf(one).map(({ type }) => type);
    const resultOf = (one: Signature) => this.#shapes.describe(this.#checker.getReturnTypeOfSignature(one)!);
    const wanted = partsOf(signature);
    const likeness = (overload: Signature) => {
      const parts = partsOf(overload);
      const same = parts.filter((type, position) => {
        const other = wanted[position];
        if (other === undefined) return false;
        return (
          this.#checker.isTypeAssignableTo(other, type) || this.#shapes.describe(other) === this.#shapes.describe(type)
        );
      });
      const ofParameters = same.length - Math.abs(parts.length - wanted.length) / 2;
      // A parameter that names a type parameter fits no other overload's. Only then do the result and the type parameters break a tie.
      if (same.length >= Math.min(parts.length, wanted.length)) return ofParameters;
      const hasSameResult = resultOf(overload) === resultOf(signature);
      return ofParameters + (hasSameResult ? 0.25 : 0) + sharedTypeParameters(overload, signature) / 8;
    };
    const callable = overloads.filter((one) => !partsOf(one).some((type, at) => this.#lacksMember(wanted[at], type)));
    const candidates = callable.length > 0 ? callable : overloads;
    return candidates.reduce((best, one) => (likeness(one) > likeness(best) ? one : best));
  }

  /** Whether the parameter requires a member that the argument does not have, so that a call passes over its overload. */
  #lacksMember(argument: Type | undefined, parameter: Type): boolean {
    if (argument === undefined || !isStructured(argument) || !isStructured(parameter)) return false;
    const given = this.#shapes.membersOf(argument);
    return [...this.#shapes.membersOf(parameter)].some(([name, { isOptional }]) => !isOptional && !given.has(name));
  }
}

/** The share of the type parameters of two signatures that both have, by their names. */
function sharedTypeParameters(one: Signature, other: Signature): number {
  const namesOf = (signature: Signature) => signature.getTypeParameters().map((type) => type.getSymbol()?.name);
  const names = namesOf(one);
  const others = namesOf(other);
  return names.filter((name) => others.includes(name)).length / Math.max(1, new Set([...names, ...others]).size);
}
