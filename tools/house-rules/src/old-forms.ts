import type { Rule, Tree } from './tree.ts';

/** The files with a released signature through which programs supply an old form, and the types that they name for it. */
const suppliedForms: Readonly<Record<string, readonly string[]>> = {
  'apps/storage-node/src/storage-node.ts': ['RawClient', 'TransactionClient'],
  'packages/archive/src/write/archived-database.ts': ['RawClient'],
  'packages/queue/src/queue-store.ts': ['WholeCollectionFactory'],
  'packages/queue/src/queue-survey.ts': ['QueueCalls', 'WholeQueueCalls'],
  'packages/server/src/metrics/queue-metrics.ts': ['WholeQueueCalls'],
  'packages/transaction/src/key-search.ts': ['WholeTransactionClient'],
  'packages/transaction/src/transaction-runner.ts': ['Queue'],
  'packages/txn-client/src/transaction-run.ts': ['Reservation'],
};

/** Old forms: the product takes nothing from a `released.ts` or a folder `released`, neither directly nor through a package's entry. */
export const oldFormsRule: Rule = {
  name: 'old forms',
  check(tree) {
    const isOldForm = oldFormsIn(tree);
    return tree.files
      .filter(({ path }) =>
        /^(packages|apps)\/(?!test-harness\/)[^/]+\/src\/(?!(index|released|client|server|grpc)\.ts$|released\/)/.test(
          path,
        ),
      )
      .flatMap(({ path, text }) =>
        bindingsOf(text)
          .filter((binding) => isOldForm(binding) && !suppliedForms[path]?.includes(binding.name))
          .map(({ name, specifier, offset }) => ({
            path,
            line: text.slice(0, offset).split('\n').length,
            message: `${name} of ${specifier} is an old form; take the present one from its own file, or from \`internal\``,
          })),
      );
  },
};

/** A name that a file imports or re-exports. */
interface Binding {
  readonly name: string;
  readonly alias: string;
  readonly specifier: string;
  readonly offset: number;
}

function bindingsOf(text: string): Binding[] {
  const statements = [...text.matchAll(/^(?:import|export) (?:type )?(\{[^}]*\}|\* as \w+) from '([^']+)'/gm)];
  return statements.flatMap(({ 1: list = '', 2: specifier = '', index: offset }) => {
    const names = [...list.matchAll(/(?:type )?(\w+|\*)(?: as (\w+))?/g)];
    return names.map(([, name = '', alias = name]) => ({ name, alias, specifier, offset }));
  });
}

function oldFormsIn({ files, packages }: Tree): (binding: Binding) => boolean {
  const textOf = (path: string) => files.find((file) => file.path === path)?.text ?? '';
  const entries = packages.flatMap(({ name, directory }) =>
    ['index', 'client', 'server', 'grpc'].map((entry) => {
      const specifier = entry === 'index' ? name : `${name}/${entry}`;
      return [specifier, bindingsOf(textOf(`${directory}/src/${entry}.ts`))] as const;
    }),
  );
  const exported = new Map(entries);
  return function isOldForm({ name, specifier }): boolean {
    const origin = exported.get(specifier)?.find(({ alias }) => alias === name);
    return origin === undefined ? /\/released(\.ts$|\/)/.test(specifier) : isOldForm(origin);
  };
}
