// A class lists the methods that are calls. Only the objects that a program is given have a subject, and so are observed: a queue's own
// collections, and the snapshots and transactions within other calls, are of the same classes and stay unseen.
import type { CallObserver } from './call-observer.ts';
import type { CallPlace, CallPlan, Operation } from './call-plan.ts';
import type { JobFacts } from './call-spans.ts';
import { nameCaller } from './caller-stack.ts';

/** A subject keeps those of so many indexes. */
const maxIndexes = 64;

/** A collection, an index, a queue or a database, as its observer knows it. */
export class CallSubject {
  readonly #observer: CallObserver;
  readonly #place: CallPlace;
  readonly #operations = new Map<string, Operation | null>();
  #indexes: Map<string, CallSubject> | undefined;

  /** The methods named in `unseen` are parts of another call. */
  constructor(observer: CallObserver, place: CallPlace = {}, unseen: readonly string[] = []) {
    this.#observer = observer;
    this.#place = place;
    for (const name of unseen) this.#operations.set(name, null);
  }

  index(name: string): CallSubject {
    this.#indexes ??= new Map();
    let subject = this.#indexes.get(name);
    if (subject === undefined) {
      subject = new CallSubject(this.#observer, { ...this.#place, index: name });
      if (this.#indexes.size < maxIndexes) this.#indexes.set(name, subject);
    }
    return subject;
  }

  /** See `CallObserver.job`. */
  job(factsOf: () => JobFacts, handle: () => unknown): unknown {
    return this.#observer.job(this.#place.queue ?? '', factsOf, handle);
  }

  /** See `CallObserver.call`. */
  call(name: string, plan: CallPlan, method: Method, target: unknown, args: readonly unknown[]): unknown {
    const operation = this.#operations.getOrInsertComputed(name, () => this.#observer.operation(name, this.#place));
    if (operation === null) return Reflect.apply(method, target, args);
    return this.#observer.call(operation, plan, method, target, args);
  }
}

type Method = (...args: never[]) => unknown;

class Adopted {
  constructor(target: object) {
    // biome-ignore lint/correctness/noConstructorReturn: the subclass's private field is to be added to the given object.
    return target;
  }
}

/** Keeps a subject in a private field of another object. A weak map would be slower, and a property would show in the program's logs. */
class Observed extends Adopted {
  readonly #subject: CallSubject;

  constructor(target: object, subject: CallSubject) {
    super(target);
    this.#subject = subject;
  }

  static subjectOf(target: unknown): CallSubject | undefined {
    return typeof target === 'object' && target !== null && #subject in target ? target.#subject : undefined;
  }
}

/** The subject of an object that is observed. */
export const subjectOf: (target: unknown) => CallSubject | undefined = Observed.subjectOf;

/** Has the calls of an object observed, if there is a subject. Returns the object. */
export function observed<Target extends object>(target: Target, subject: CallSubject | undefined): Target {
  if (subject !== undefined) new Observed(target, subject);
  return target;
}

/** A plan for each method of a type, so that a new method is not forgotten. */
export type CallPlans<Target, Others extends PropertyKey = never> = {
  readonly [Name in Exclude<keyof Target, Others> & string as Target[Name] extends Method ? Name : never]: CallPlan;
};

/** The object whose observed method is running at this moment. A method that calls another of its object makes one call. */
let entered: unknown;

/** Replaces methods by ones that are observed wherever their object is. Each keeps its name, for the sake of stacks. */
export function observeMethods(prototype: object, plans: Readonly<Record<string, CallPlan>>): void {
  for (const [name, plan] of Object.entries(plans)) {
    const method = Reflect.get(prototype, name) as Method;
    const value = {
      [name](this: unknown, ...args: unknown[]): unknown {
        const subject = this === entered ? undefined : subjectOf(this);
        if (subject === undefined) return Reflect.apply(method, this, args);
        const outer = entered;
        entered = this;
        try {
          return subject.call(name, plan, method, this, args);
        } catch (error) {
          nameCaller(error, value);
          throw error;
        } finally {
          entered = outer;
        }
      },
    }[name] as Method;
    Object.defineProperty(prototype, name, { value, configurable: true, writable: true });
  }
}

/** Runs work as a call of an object, for a method that cannot be replaced as a whole. */
export function observeAs<Result>(
  target: object,
  name: string,
  plan: CallPlan,
  args: readonly unknown[],
  work: () => Result,
): Result {
  const subject = subjectOf(target);
  if (subject === undefined) return work();
  try {
    return subject.call(name, plan, work, undefined, args) as Result;
  } catch (error) {
    nameCaller(error, observeAs);
    throw error;
  }
}

/** The `rows` of a call that gives one row or `undefined`. */
export const oneRow = (result: unknown): number => (result === undefined ? 0 : 1);

/** The `rows` of a call that gives a list, in which `undefined` stands for an absent key. */
export const listedRows = (result: readonly unknown[]): number =>
  result.reduce<number>((sum, row) => sum + oneRow(row), 0);
