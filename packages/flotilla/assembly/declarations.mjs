// Copies the declarations that the entries of the package reach. What the parts import of each other by name becomes a path.
import { readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { home } from '../parts.mjs';
import { fastifyTypes } from './carried-libraries.mjs';
import { builtPath, compiled, dist, modulesByName, shippedPath, specifierFrom, write } from './layout.mjs';

const specifiers = /(?<=^(?:import\b|export\b|\}).* from ['"]|\bimport\(['"])[^'"]+/gm;
/** `flotilla/protocol` exports two classes of protobufjs, which is bundled and not installed. */
const protobuf = join(dist, 'bundle', 'protobufjs');

/** Writes the declarations of `exported`, the files that the manifest exports. */
export function writeDeclarations(exported) {
  const declarationOf = (module) => module.replace(/\.[jt]s$/, '.d.ts');
  const reached = new Set(exported.map((place) => declarationOf(builtPath(place))));
  for (const file of reached) {
    const place = shippedPath(file);
    const text = withDurations(readFileSync(sourceOf(file), 'utf8')).replace(specifiers, (specifier) => {
      if (specifier.startsWith('protobufjs/')) return specifierFrom(dirname(place), `${protobuf}.cjs`);
      if (specifier === 'fastify') return specifierFrom(dirname(place), fastifyTypes);
      const module = specifier.startsWith('.') ? join(dirname(file), specifier) : modulesByName.get(specifier);
      if (module === undefined) return specifier;
      reached.add(declarationOf(module));
      return specifierFrom(dirname(place), shippedPath(module));
    });
    write(place, withNodeTypes(text.replace(/\n\/\/# sourceMappingURL=.*\s*$/, '\n')));
  }
  const types = readFileSync(new URL('index.d.ts', import.meta.resolve('protobufjs')), 'utf8');
  write(`${protobuf}.d.cts`, types.replace('export as namespace protobuf;', ''));
}

/** A list of `src/entries` has only re-exports, so it is its own declaration. */
function sourceOf(declaration) {
  const path = relative(compiled, declaration);
  return path.startsWith(`entries${sep}`) ? join(home, 'src', path.replace(/\.d\.ts$/, '.ts')) : declaration;
}

/** A program may give a Duration where the sources, behind the checks of options, see only numbers. See `temporal-arguments.ts` of `runtime`. */
function withDurations(text) {
  return text.replace('export type Milliseconds = number;', 'export type Milliseconds = number | TemporalDuration;');
}

/** Compilers load the types of Node only where they are asked for. */
function withNodeTypes(text) {
  const isNeeded = /\b(Buffer|NodeJS|AsyncDisposable|AbortSignal|asyncDispose)\b|from 'node:/.test(text);
  return isNeeded && !text.startsWith('/// <reference') ? `/// <reference types="node" />\n${text}` : text;
}
