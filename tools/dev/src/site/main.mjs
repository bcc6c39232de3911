// @ts-check
// `npm run docs`: builds the manual as a static site, and with `--serve` shows it on loopback. `../../site/README.md` has the design.
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { setUpAndBuild } from '../setup.mjs';
import { buildSite } from './build.mjs';
import { generator } from './generator.mjs';
import { serveSite } from './server.mjs';

const usage = `Usage: npm run docs -- [--serve] [--port PORT] [--all-entries]

  --serve        show the site on 127.0.0.1 once it is built
  --port PORT    the port for that: 4173, or the next one that is free
  --all-entries  describe all entries of the package in the API reference, and not only the main one
`;

const options = readOptions();
const output = join(generator, 'dist');
setUpAndBuild({ projects: ['flotilla'], quiet: true });
buildSite(output, { allEntries: options['all-entries'] === true });
process.stdout.write(`The site is in ${relative(process.cwd(), output)}.\n`);
if (options.serve) {
  const { url } = await serveSite(output, Number(options.port));
  process.stdout.write(`Read it at ${url}; Ctrl-C ends the server.\n`);
} else {
  process.stdout.write(
    '"npm run docs -- --serve" shows it, and so does any web server that has this folder as its root.\n',
  );
}

function readOptions() {
  try {
    const { values } = parseArgs({
      options: {
        serve: { type: 'boolean' },
        port: { type: 'string', default: '4173' },
        'all-entries': { type: 'boolean' },
        help: { type: 'boolean' },
      },
    });
    if (!/^\d+$/.test(values.port) || Number(values.port) > 65_535) throw new Error(`${values.port} is no port`);
    if (!values.help) return values;
    process.stdout.write(usage);
    return process.exit(0);
  } catch (error) {
    process.stderr.write(`${/** @type {Error} */ (error).message}\n\n${usage}`);
    return process.exit(64);
  }
}
