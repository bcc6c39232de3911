/** A parsed file: a case, or a simulated cluster. */
export interface ReadCase {
  readonly content: Readonly<Record<string, unknown>>;
  readonly type: 'case' | 'simulation';
  /** The reason why the file cannot be played, if any. */
  readonly problem?: string;
  /** An ability that it needs and that the scheduler lacks. */
  readonly missing?: string;
}

/** The supported values of `needs`. A case that needs anything else is skipped. */
const abilities: readonly unknown[] = [
  'namespaces',
  'joint-consensus',
  'isolation-level',
  'leader-policy-size',
  'push',
];

/** Reads the text of a file; undefined when it is JSON that is neither a case nor a simulated cluster. */
export function readCase(text: string): ReadCase | undefined {
  let content: unknown;
  try {
    // Some editors begin a file with a mark of its encoding.
    content = JSON.parse(text.replace(/^\uFEFF/, ''));
  } catch (error) {
    return { type: 'case', content: {}, problem: `this is no JSON: ${(error as Error).message}` };
  }
  if (!isRecord(content)) return undefined;
  if ('accept' in content) return { type: 'simulation', content, ...wrong(simulationProblem(content)) };
  if (!('steps' in content) && !('kind' in content)) return undefined;
  const needs = Array.isArray(content['needs']) ? content['needs'] : [];
  const missing = needs.find((need) => !abilities.includes(need));
  return { type: 'case', content, ...wrong(caseProblem(content)), ...(missing === undefined ? {} : { missing }) };
}

function caseProblem({ kind, steps, stores = [], regions = [] }: ReadCase['content']): string | undefined {
  if (typeof kind !== 'string') return 'kind: expected the name of a kind of cases';
  if (!Array.isArray(steps) || steps.length === 0 || !steps.every(isRecord)) return 'steps: expected a list of steps';
  if (!isListWithIds(stores)) return 'stores: expected a list of stores, each with an id';
  return isListWithIds(regions) ? undefined : 'regions: expected a list of regions, each with an id';
}

function simulationProblem({ stores, regions, accept }: ReadCase['content']): string | undefined {
  if (!(Number(stores) >= 1)) return 'stores: expected their number';
  if (!isRecord(regions) || !(Number(regions['count']) >= 1) || !isRecord(regions['placement'])) {
    return 'regions: expected their count, size and placement';
  }
  return Array.isArray(accept) && accept.length > 0 ? undefined : 'accept: expected a list of conditions';
}

function isListWithIds(value: unknown): boolean {
  return Array.isArray(value) && value.every((each) => isRecord(each) && Number.isInteger(each['id']));
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function wrong(problem: string | undefined): Pick<ReadCase, 'problem'> {
  return problem === undefined ? {} : { problem };
}
