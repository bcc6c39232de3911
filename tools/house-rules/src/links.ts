import { posix } from 'node:path';
import type { Rule, SourceFile, Tree, Violation } from './tree.ts';

/** The folders that `npm pack` makes the package `flotilla` of. */
const packedFolders = ['.', 'packages/flotilla'];

interface Link {
  readonly line: number;
  /** As it is written. */
  readonly text: string;
  /** From the root. */
  readonly path: string;
  readonly anchor: string | undefined;
}

/** Links: every link between pages leads to a file and a heading that exist, and a page in a tarball links only to what is in it too. */
export const linksRule: Rule = {
  name: 'links',
  check: (tree) => {
    const pages = tree.files.filter(({ path }) => path.endsWith('.md'));
    const anchors = new Map(pages.map((page) => [page.path, anchorsOf(page)]));
    const paths = new Set([...tree.files.map(({ path }) => path), ...(tree.otherPaths ?? [])]);
    const tarballs = packedFolders.map((folder) => tarballOf(tree, folder));
    const complaintAbout = (page: string, { path, anchor }: Link): string | undefined => {
      if (!paths.has(path)) return 'is no file';
      if (anchor !== undefined && anchors.get(path)?.has(anchor) !== true) return 'is no heading';
      return tarballs.some((has) => has(page) && !has(path)) ? 'does not ship with this page' : undefined;
    };
    return pages.flatMap((page) =>
      linksOf(page).flatMap((link): Violation[] => {
        const complaint = complaintAbout(page.path, link);
        if (complaint === undefined) return [];
        return [{ path: page.path, line: link.line, message: `links to ${link.text}, which ${complaint}` }];
      }),
    );
  },
};

/** Tells whether the tarball of a folder has a file. npm adds the README to those that the manifest lists. */
function tarballOf({ files }: Tree, folder: string): (path: string) => boolean {
  const manifest = files.find(({ path }) => path === posix.join(folder, 'package.json'));
  if (manifest === undefined) return () => false;
  const listed = (JSON.parse(manifest.text) as { files?: string[] }).files ?? [];
  const entries = ['README.md', ...listed].map((entry) => posix.join(folder, entry));
  return (path) => entries.some((entry) => path === entry || path.startsWith(`${entry}/`));
}

/** The lines of a page, with those of its blocks of code left empty. */
function proseOf({ text }: SourceFile): string[] {
  return text.replace(/^ *```.*?^ *```/gms, (block) => block.replace(/.+/g, '')).split(/\r?\n/);
}

function linksOf(page: SourceFile): Link[] {
  return proseOf(page).flatMap((line, position) =>
    [...line.replace(/`[^`]*`/g, '').matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)].map(([, text = '']) => {
      const [file = '', anchor] = text.split('#');
      const path = file === '' ? page.path : posix.join(posix.dirname(page.path), file);
      return { line: position + 1, text, path, anchor };
    }),
  );
}

/** The anchors that GitHub and npm give to the headings of a page. */
function anchorsOf(page: SourceFile): Set<string> {
  const headings = proseOf(page).flatMap((line) => /^#+ (.+)/.exec(line)?.[1] ?? []);
  return new Set(
    headings.map((heading) =>
      heading
        .toLowerCase()
        .replace(/[^\p{L}\p{N} _-]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );
}
