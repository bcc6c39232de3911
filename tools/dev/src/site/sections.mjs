// @ts-check
// Which page of the manual belongs to which section of the navigation.
import { readdirSync } from 'node:fs';
import { join, posix } from 'node:path';

export const manual = 'packages/flotilla/docs';
export const examples = 'packages/flotilla/examples';

/**
 * @typedef {object} Group
 * @property {string} [title] A group without a title stands directly in its section.
 * @property {string[]} pages Paths from the root of the checkout.
 * @typedef {{ title: string, groups: Group[] }} Section
 */

/**
 * The sections in their order. New pages in `concepts/`, `how-to/` and `reference/` need no line here.
 * @param {string} root
 * @returns {Section[]}
 */
export function sectionsOf(root) {
  /** @param {string} names */
  const named = (names) => names.split(' ').map((name) => `${manual}/${name}.md`);
  /** @param {string} folder */
  const within = (folder) => manualPages(root).filter((page) => page.startsWith(`${manual}/${folder}/`));
  const comparison = `${manual}/how-to/coming-from-postgresql-redis-or-bullmq.md`;
  return [
    { title: 'Start', groups: [{ pages: ['README.md', ...named('getting-started database tour'), comparison] }] },
    {
      title: 'Concepts',
      groups: [
        {
          pages: [
            ...new Set([...named('concepts/cluster concepts/transaction'), ...within('concepts')]),
            ...named('guarantees'),
          ],
        },
        { title: 'Data', pages: named('collections indexes queries lists patches transactions changes migrations') },
        { title: 'Jobs and coordination', pages: named('queues coordination discovery') },
        { title: 'Performance', pages: named('latency nearby-reads overload tracing') },
      ],
    },
    {
      title: 'How-to',
      groups: [
        { pages: [...within('how-to').filter((page) => page !== comparison), ...named('web adapters')] },
        { title: 'Examples', pages: filesIn(root, examples) },
      ],
    },
    {
      title: 'Operating',
      groups: [
        { title: 'Deploying', pages: named('production sizing security network helm upgrade') },
        { title: 'Monitoring', pages: named('command-line console top troubleshooting') },
        { title: 'Backup and recovery', pages: named('backup s3 undo erasure recovery damage') },
        { title: 'Replacing etcd', pages: named('etcd kubernetes') },
      ],
    },
    {
      title: 'Reference',
      groups: [{ pages: [...within('reference'), ...named('changelog contributing')] }],
    },
  ];
}

/**
 * Every page in the folder of the manual.
 * @param {string} root
 */
export function manualPages(root) {
  return filesIn(root, manual).filter((path) => path.endsWith('.md'));
}

/**
 * @param {string} root
 * @param {string} folder
 * @returns {string[]}
 */
function filesIn(root, folder) {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .flatMap((entry) => {
      const path = posix.join(folder, entry.name);
      return entry.isDirectory() ? filesIn(root, path) : [path];
    })
    .sort();
}
