// Keeps the licence notices of bundled libraries with their code.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** Writes `LICENSES.txt` into `folder`, for the libraries in esbuild's `metafiles`, whose paths start at `base`. */
export function writeLicences(folder, metafiles, base = process.cwd()) {
  const modules = metafiles.flatMap(({ outputs }) =>
    Object.values(outputs).flatMap(({ inputs }) => Object.keys(inputs)),
  );
  const homes = new Set(modules.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []));
  const notices = [...homes].sort().map((home) => noticeOf(resolve(base, home)));
  writeFileSync(join(folder, 'LICENSES.txt'), notices.join('\n'));
}

function noticeOf(home) {
  const { license, name, version } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
  const files = readdirSync(home).filter((file) => /^(licen[cs]e|notice|copyright)/i.test(file));
  const texts = files.sort().map((file) => `\n${readFileSync(join(home, file), 'utf8').trim()}\n`);
  return `===== ${name} ${version} (${license}) =====\n${texts.join('')}`;
}
