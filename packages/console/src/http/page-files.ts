import { readFile } from 'node:fs/promises';
import type { FastifyInstance } from 'fastify';

const files = [
  { path: '/', file: 'index.html', type: 'text/html; charset=utf-8' },
  { path: '/console/console.js', file: 'console.js', type: 'text/javascript; charset=utf-8' },
  { path: '/console/console.css', file: 'console.css', type: 'text/css; charset=utf-8' },
];

/** Nothing but the console's own files runs in its pages, they ask nobody but their node, and no other site frames them. */
export const pageHeaders: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-cache',
};

/** Serves the built pages, which are read when they are first asked for. The document tells the script whether it shows a directory. */
export function servePageFiles(app: FastifyInstance, isOfDirectory: boolean): void {
  const read = async (file: string): Promise<Buffer> => {
    const content = await readFile(new URL(`../page/${file}`, builtHere(import.meta.url)));
    if (file !== 'index.html' || !isOfDirectory) return content;
    return Buffer.from(content.toString().replace('<body>', '<body data-directory>'));
  };
  const contents = new Map<string, Promise<Buffer>>();
  for (const { path, file, type } of files) {
    app.get(path, async (_request, reply) => {
      const content = contents.getOrInsertComputed(file, () => read(file));
      content.catch(() => contents.delete(file));
      return reply
        .headers(pageHeaders)
        .type(type)
        .send(await content);
    });
  }
}

/** Where the build puts this module: tests run it from its source, and the pages are in `dist` alone. */
function builtHere(url: string): string {
  return url.replace(/\/src\/http\/page-files\.ts$/, '/dist/http/page-files.js');
}
