import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root folder of this checkout. */
export const checkoutRoot = fileURLToPath(new URL('../../..', import.meta.url));

/** The fields of a `package.json` that the comparison reads. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly private?: boolean;
  readonly bin?: Readonly<Record<string, string>>;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

/** A package on disk. */
export interface Package {
  readonly directory: string;
  readonly manifest: Manifest;
}

/** Reads the package in a folder. */
export function packageAt(directory: string): Package {
  return { directory, manifest: JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest };
}

/** The workspace packages of a checkout that are not private. Each package comes after the packages that it depends on. */
export function publicPackages(root: string): Package[] {
  const found = ['packages', 'apps', 'tools']
    .flatMap((folder) => readdirSync(join(root, folder)).map((name) => join(root, folder, name)))
    .filter((directory) => existsSync(join(directory, 'package.json')))
    .map(packageAt)
    .filter(({ manifest }) => manifest.private !== true);
  const ordered = new Set<Package>();
  const add = (one: Package) => {
    if (ordered.has(one)) return;
    const needs = { ...one.manifest.dependencies, ...one.manifest.devDependencies };
    for (const other of found) if (other.manifest.name in needs) add(other);
    ordered.add(one);
  };
  found.forEach(add);
  return [...ordered];
}

/** The main module of each command of the packages. Of two packages with the same command, the later one counts. */
export function commandsOf(packages: readonly Package[]): Map<string, string> {
  return new Map(
    packages.flatMap(({ directory, manifest }) =>
      Object.entries(manifest.bin ?? {}).map(([name, file]) => [name, join(directory, file)] as const),
    ),
  );
}
