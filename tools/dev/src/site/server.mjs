// @ts-check
// Shows a built site on loopback, with Vite's server. The command `vitepress preview` would listen on every interface.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { generator } from './generator.mjs';

/**
 * @param {string} folder
 * @param {number} port If it is taken, the server takes the next free one.
 * @returns {Promise<{ url: string, close: () => Promise<void> }>}
 */
export async function serveSite(folder, port) {
  const { preview } = await import(pathToFileURL(join(generator, 'node_modules/vite/dist/node/index.js')).href);
  const server = await preview({
    configFile: false,
    root: generator,
    appType: 'mpa',
    build: { outDir: folder },
    preview: { host: '127.0.0.1', port },
  });
  return { url: server.resolvedUrls.local[0], close: () => server.close() };
}
