import { importsOf } from './imports.ts';
import type { Rule, SourceFile, Tree, Violation, WorkspacePackage } from './tree.ts';

const dependencyFields = ['dependencies', 'devDependencies', 'peerDependencies', 'optionalDependencies'];
/** The name of a package at the start of a specifier. Paths and `node:` modules have none. */
const packageName = /^(?:@[\w.-]+\/)?\w[\w.-]*(?=$|\/)/;

/**
 * A module outside the tests imports only packages that its manifest declares. The linter has such a rule too, but that rule makes it
 * index the whole checkout, which takes seconds even to check one file. An example
 * may also import the checkout's development packages, which its users install themselves.
 */
export const librariesRule: Rule = {
  name: 'libraries',
  check: (tree) => tree.packages.flatMap((owner) => checkPackage(tree, owner)),
};

function checkPackage(tree: Tree, owner: WorkspacePackage): Violation[] {
  const files = tree.files.filter(({ path }) => path.startsWith(`${owner.directory}/`));
  const manifest = JSON.parse(files.find(({ path }) => path === `${owner.directory}/package.json`)?.text ?? '{}');
  const declared = new Set([owner.name, ...dependencyFields.flatMap((field) => Object.keys(manifest[field] ?? {}))]);
  const root = JSON.parse(tree.files.find(({ path }) => path === 'package.json')?.text ?? '{}');
  const ofExamples = new Set(Object.keys(root.devDependencies ?? {}));
  return files.filter(isModuleOutsideTests).flatMap(({ path, text }) =>
    importsOf(text).flatMap(({ specifier, line }) => {
      const name = packageName.exec(specifier)?.[0];
      if (name === undefined || declared.has(name)) return [];
      if (path.startsWith(`${owner.directory}/examples/`) && ofExamples.has(name)) return [];
      return [{ path, line, message: `imports ${name}, which ${owner.name} does not declare` }];
    }),
  );
}

function isModuleOutsideTests({ path }: SourceFile): boolean {
  return /\.(ts|mts|mjs|js)$/.test(path) && !/(^|\/)test\//.test(path);
}
