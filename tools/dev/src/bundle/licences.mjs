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
  const { author, license, name, version } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
  const files = readdirSync(home).filter((file) => /^(licen[cs]e|notice|copyright)/i.test(file));
  const texts = files.sort().map((file) => `\n${readFileSync(join(home, file), 'utf8').trim()}\n`);
  if (texts.length === 0) texts.push(declaredTerms(home, author));
  return `===== ${name} ${version} (${license}) =====\n${texts.join('')}`;
}

/** What a package without a licence file says of its author and its terms. */
function declaredTerms(home, author) {
  const readme = readdirSync(home).find((file) => /^readme/i.test(file));
  const text = readme === undefined ? '' : readFileSync(join(home, readme), 'utf8');
  const section = text.split(/^#+ /m).find((part) => /^licen[cs]e/i.test(part));
  const by = author === undefined ? '' : ` Its author is ${author.name ?? author}.`;
  const terms = section === undefined ? '' : ` Its README says:\n\n${section.trim()}`;
  return `\nThe package has no licence file.${by}${terms}\n`;
}
