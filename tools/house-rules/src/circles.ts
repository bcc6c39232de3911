import { basename, dirname } from 'node:path/posix';
import { importsOf } from './imports.ts';
import { knownCircles } from './known-circles.ts';
import type { SourceFile, Violation } from './tree.ts';

type Graph = Map<string, string[]>;

/**
 * Files that import each other in a circle, imports of types included: none of them can be understood, or tested, without all
 * others. The same holds for folders, which count as one among their neighbours. One violation for each circle, at its first member.
 */
export function importCircles(files: readonly SourceFile[], known = knownCircles): Violation[] {
  const imports = importsAmong(files);
  const ofFiles = circlesOf(imports);
  // A circle of files would show among their folders again.
  const ofFolders = ofFiles.length > 0 ? [] : circlesOf(amongNeighbours(imports));
  const isKnown = (circle: readonly string[]): boolean =>
    known[dirname(circle[0] ?? '')]?.some((names) => circle.every((one) => names.includes(basename(one)))) === true;
  const violations = [...ofFiles, ...ofFolders.filter((circle) => !isKnown(circle))].map((circle) => {
    const [path = ''] = circle;
    return { path, line: 0, message: `imports in a circle: ${circle.join(', ')}` };
  });
  return violations.length > 0 ? violations : outdated(known, ofFolders, [...imports.keys()]);
}

function importsAmong(files: readonly SourceFile[]): Graph {
  const sources = files.filter(({ path }) => /\.(ts|tsx|mjs)$/.test(path) && /\/(src|pages)\//.test(path));
  const imports = new Map(sources.map((file) => [file.path, [] as string[]]));
  for (const { path, text } of sources) {
    for (const { specifier } of importsOf(text)) {
      const target = specifier.startsWith('.') ? new URL(specifier, `file:///${path}`).pathname.slice(1) : '';
      if (imports.has(target)) imports.get(path)?.push(target);
    }
  }
  return imports;
}

/** Each import as one between the two files or folders that lie side by side where its paths part. */
function amongNeighbours(imports: Graph): Graph {
  const graph: Graph = new Map();
  for (const [importer, targets] of imports) {
    const steps = importer.split('/');
    for (const target of targets) {
      const targetSteps = target.split('/');
      const depth = steps.findIndex((step, at) => step !== targetSteps[at]) + 1;
      const from = steps.slice(0, depth).join('/');
      graph.set(from, [...(graph.get(from) ?? []), targetSteps.slice(0, depth).join('/')]);
    }
  }
  return graph;
}

/** The listed names that have left their circle, so that the list can only shrink. */
function outdated(known: typeof knownCircles, circles: readonly string[][], paths: readonly string[]): Violation[] {
  const members = new Set(circles.flat());
  return Object.entries(known)
    .flatMap(([folder, lists]) => lists.flat().map((name) => `${folder}/${name}`))
    .filter((member) => !members.has(member) && paths.some((path) => `${path}/`.startsWith(`${member}/`)))
    .map((path) => ({ path, line: 0, message: 'is in no circle any more: take it out of known-circles.ts' }));
}

/** The groups of nodes that all reach each other. Source: Tarjan, Depth-first search and linear graph algorithms, 1972. */
function circlesOf(graph: ReadonlyMap<string, readonly string[]>): string[][] {
  const circles: string[][] = [];
  const order = new Map<string, number>();
  const stack: string[] = [];
  /** Returns the earliest node on the stack that `node` reaches, by its place in the order. */
  const visit = (node: string): number => {
    const place = order.size;
    let earliest = place;
    order.set(node, place);
    stack.push(node);
    for (const next of graph.get(node) ?? []) {
      if (!order.has(next)) earliest = Math.min(earliest, visit(next));
      else if (stack.includes(next)) earliest = Math.min(earliest, order.get(next) ?? place);
    }
    if (earliest < place) return earliest;
    const group = stack.splice(stack.indexOf(node));
    if (group.length > 1) circles.push(group.sort());
    return earliest;
  };
  for (const node of graph.keys()) if (!order.has(node)) visit(node);
  return circles;
}
