import type { Mutant } from '../mutant.ts';

const profile = 'turnover';

/** Bugs in how a client keeps its cached regions up to date, and in its fast path. */
export const clientMutants: readonly Mutant[] = [
  {
    id: 'regions-are-never-reloaded',
    description: 'a client only rotates among the replicas that it first saw',
    profile,
    edits: [{ module: 'client/region-reloader', find: 'this.#due.add(region);', replace: '' }],
  },
  {
    id: 'only-refused-connections-count',
    description: 'a client keeps sending its calls to a store that takes them and never answers',
    profile,
    edits: [
      {
        module: 'client/region-call',
        find: 'request.onUnknownOutcome?.();\n                if (!request.isWrite && isTooLarge(outcome.cause)) {',
        replace:
          'request.onUnknownOutcome?.(); return later(brokenError(request, storeId, deadline, outcome.cause)); {',
      },
    ],
  },
  {
    id: 'refusing-replica-is-trusted',
    description: 'a client keeps asking a replica that was removed and knows no leader',
    profile,
    edits: [{ module: 'client/region-refusal', find: 'cache.avoid(region.id, peer);', replace: ';' }],
  },
  {
    id: 'lost-stream-keeps-its-store',
    description: 'a watch subscribes again and again at the store that it has lost',
    profile,
    edits: [
      { module: 'client/region-stream', find: 'this.#options.directory.cache.avoid(region.id, peer);', replace: '' },
    ],
  },
  {
    id: 'failing-region-is-forgotten',
    description: 'a client drops a region at the first failure, although the scheduler cannot name it again',
    profile,
    edits: [
      {
        module: 'client/region-reloader',
        find: 'this.#due.add(region);',
        replace: 'this.#options.cache.delete(region.id);',
      },
    ],
  },
  {
    id: 'lost-first-attempt-counts-as-unsent',
    description: 'the fast path hands over a write whose answer was lost as if the store had never begun with it',
    profile: 'collections',
    edits: [
      {
        module: 'client/first-attempts',
        find: 'this.#outcome = outcome;',
        replace: "this.#outcome = outcome.type === 'broken' ? 'unsupported' : outcome;",
      },
    ],
  },
  {
    id: 'admitted-call-counts-as-done',
    description: 'a call that has waited for admission is answered when it begins, and not when it has ended',
    profile: 'nearby',
    edits: [
      {
        module: 'client/admission/admission',
        find: 'const result = this.#perform(admitted, kind, work);',
        replace: 'const result = Promise.resolve(void this.#perform(admitted, kind, work).catch(() => {}));',
      },
    ],
  },
  {
    id: 'embedded-refusal-counts-as-done',
    description: 'the fast path overlooks that the store of its process has refused a command',
    profile: 'network',
    edits: [{ module: 'client/key-request', find: 'regionError: header?.error,', replace: '' }],
  },
  {
    id: 'regions-of-former-cluster-kept',
    description: 'the fast path goes on with the regions that it knew before its cluster was restored or recovered',
    profile: 'life',
    edits: [
      {
        module: 'client/region-directory',
        find: 'if (this.#scheduler.clusterId',
        replace: 'if (this.locates && this.#scheduler.clusterId',
      },
      {
        module: 'client/region-directory',
        find: 'const cached = this.cache.find(key);',
        replace: 'this.locates = true; const cached = this.cache.find(key); this.locates = false;',
      },
    ],
  },
];
