import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Release } from './released-build.ts';

const heading = `# The fields that each message had in its first release. The generator makes all other fields of these messages optional.
# This file is derived from the released commits; test/compat/README.md says how to renew it.
`;

/** The text of `packages/protocol/proto/released-fields.txt` for the releases, which are given oldest first. */
export async function releasedFields(releases: readonly Release[]): Promise<string> {
  const lines = new Map<string, string>();
  for (const { root } of releases) {
    const entry = pathToFileURL(join(root, 'packages', 'protocol', 'dist', 'index.js'));
    const protocol = (await import(entry.href)) as Record<string, Record<string, { create?: () => object }>>;
    for (const [namespace, exports] of Object.entries(protocol)) {
      if (Object.prototype.toString.call(exports) !== '[object Module]') continue;
      for (const [key, { create }] of Object.entries(exports)) {
        const name = `${namespace}.${key}`;
        if (create !== undefined && !lines.has(name)) lines.set(name, [name, ...Object.keys(create())].join(' '));
      }
    }
  }
  return `${heading}${[...lines.values()].sort().join('\n')}\n`;
}
