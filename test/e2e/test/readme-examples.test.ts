import { rm } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { CommandCluster } from '../src/command-cluster.ts';
import { compileExamples, docExamples, runExample } from '../src/doc-examples.ts';

// The examples in the manual and the READMEs that do something by themselves are run. `examples-compile.test.ts` checks the types of all.

const minute = 60_000;

/** What programs print, by the page and the example's place in it. */
const outputs: Readonly<Record<string, string>> = {
  'README.md 1': "{ name: 'Ada', email: 'ada@example.org' }\nwelcome, ada@example.org\n",
  'README.md 3': 'Endurance\n',
  'README.md 4': '1\n',
  'packages/flotilla/docs/machines.md 1': '1\nhall.reserve: A1 is taken\nAda\n',
  'packages/flotilla/docs/changes.md 1': 'channel deck has 1\nmessage 1 says ahoy\n',
  'packages/flotilla/docs/collections.md 1': '1042 Endurance\n',
  'packages/flotilla/docs/collections.md 2': "{ name: 'Rope', cents: 1250, sold: 0 }\n",
  'packages/flotilla/docs/collections.md 3': 'false\n',
  'packages/flotilla/docs/collections.md 4': '1\n1\n',
  'packages/flotilla/docs/collections.md 5': 'rope 2\n',
  'packages/flotilla/docs/nearby-reads.md 1': '12\n1\n',
  'packages/flotilla/docs/lists.md 1': 'rust enters\nleak leaves\n',
  'packages/flotilla/docs/migrations.md 1': 'seniority\noutdated\n',
  'packages/flotilla/docs/migrations.md 2': "{ status: 'closed' }\n",
  'packages/flotilla/docs/queues.md 1': 'mail to ada@example.org\n',
  'packages/flotilla/docs/getting-started.md 1': '{ price: 12 }\noar\nrope\n',
  'packages/flotilla/docs/getting-started.md 2': "{ name: 'Ada', email: 'ada@example.org' }\nduplicate\n",
  'packages/flotilla/docs/getting-started.md 3': "[ 'ordered', 'sold out' ]\n",
  'packages/flotilla/docs/getting-started.md 4': 'receipt for ada@example.org\n',
  'packages/flotilla/docs/adapters.md 1': 'Endurance { masts: 3 }\n',
  'packages/flotilla/docs/adapters.md 2': '{ wind: 7 }\n',
  'packages/flotilla/README.md 1': "{ name: 'Ada', email: 'ada@example.org' }\nwelcome, ada@example.org\n",
  'packages/client/README.md 1': 'found Endurance\nship = Endurance\n',
  'packages/flotilla/docs/coordination.md 1': 'the lock is released, or lost\n',
  'packages/flotilla/docs/coordination.md 2': '',
  'packages/flotilla/docs/coordination.md 3':
    '{"maxUsers":10} -> {"maxUsers":20}\n20 users\n{"maxUsers":10} first guess\n{"maxUsers":20} \n' +
    '{"maxUsers":10} rollback to version 2\n',
  'packages/flotilla/docs/coordination.md 4': '127.0.0.1:8080\n1 instance\n',
  'packages/raftstore/README.md 1': 'Endurance\n',
  'packages/flotilla/docs/transactions.md 1': '1 1\n',
  'packages/flotilla/docs/undo.md 1': 'Endurance\n',
  'packages/flotilla/docs/indexes.md 1': 'ada 1\nada 1843\n',
  'packages/flotilla/docs/indexes.md 2': '1 1\n',
  'packages/flotilla/docs/patches.md 1': '{ cents: 100 }\ncents 30\n2\n',
  'packages/flotilla/docs/simulation.md 1': '',
  'packages/flotilla/docs/simulation.md 2': '',
  'packages/flotilla/docs/queries.md 1': 'b\n2\n',
  'packages/flotilla/docs/how-to/admin-list.md 1': '3-4 of 5: 5,4\n',
  'packages/flotilla/docs/how-to/atomic-counter.md 1': '30\n30\n',
  'packages/flotilla/docs/how-to/bulk-import-and-delete.md 1': '500\n2000\n',
  'packages/flotilla/docs/how-to/change-data-capture.md 1': "[ 'Bob' ]\n",
  'packages/flotilla/docs/how-to/compare-and-swap.md 1': "conflict { text: 'by Ada' }\n",
  'packages/flotilla/docs/how-to/count-sum-group-by.md 1': '2\n1000 500\n2027-01: 900, 2027-02: 350\n',
  'packages/flotilla/docs/how-to/deduplication.md 1': '500\n',
  'packages/flotilla/docs/how-to/delayed-and-cron-jobs.md 1': "[ 'nightly' ]\nsoon\n",
  'packages/flotilla/docs/how-to/distributed-lock.md 1': 'undefined\nall is well\n',
  'packages/flotilla/docs/how-to/expiry-ttl.md 1': 'true\nundefined\n',
  'packages/flotilla/docs/how-to/full-text-search.md 1':
    'The mast leaks.\nA leak in the hull | The mast leaks.\nΟΔΟΣΤΡΩΜΑ\n',
  'packages/flotilla/docs/how-to/graceful-shutdown.md 1': 'finished sales\nclosed\n',
  'packages/flotilla/docs/how-to/leader-election.md 1': 'replica-1 writes the invoices\n',
  'packages/flotilla/docs/how-to/leaderboard.md 1': "[ 'acme', 'zeta' ]\n2\n",
  'packages/flotilla/docs/how-to/live-updates.md 1': 'ahoy\n',
  'packages/flotilla/docs/how-to/multi-tenancy.md 1': '1\n1 1\n1\n',
  'packages/flotilla/docs/how-to/pagination.md 1': 'mast,rats\nrust undefined\n',
  'packages/flotilla/docs/how-to/related-records.md 1': 'a Ada rope,tar\nb Ada oar\n',
  'packages/flotilla/docs/how-to/retries-and-dead-letter-queue.md 1':
    'attempt 1 failed\nattempt 2 failed\nattempt 3 failed\nada@example.org the mail server is down\n',
  'packages/flotilla/docs/how-to/schema-migration.md 1': '2 1\n',
  'packages/flotilla/docs/how-to/secondary-index.md 1': '1\n',
  'packages/flotilla/docs/how-to/stalled-jobs.md 1': 'TimeoutError\ndone in attempt 2\n',
  'packages/flotilla/docs/how-to/testing.md 1': '',
  'packages/flotilla/docs/how-to/transactional-outbox.md 1': 'not for sale\nordered rope\n',
  'packages/flotilla/docs/how-to/unique-constraint.md 1': "duplicate email [ 'ada', 'bob' ]\n",
  'packages/flotilla/docs/how-to/upsert.md 1': "{ name: 'Ada L.', logins: 1 }\n",
  'packages/flotilla/docs/how-to/worker-concurrency-and-rate-limits.md 1':
    'request 1\nrequest 2\nrequest 3\nrequest 4\nrequest 5\ntrue\n',
};

test('every example of a task is run', () => {
  const tasks = [...docExamples().keys()].filter((name) => name.includes('/how-to/'));
  expect(tasks).not.toEqual([]);
  expect(tasks.filter((name) => !(name in outputs))).toEqual([]);
});

test(
  'programs print what they say',
  async () => {
    const examples = docExamples();
    const programs = [...examples].filter(([name]) => name in outputs);
    const { complaints, project } = await compileExamples(programs, '--noCheck');
    onTestFinished(() => rm(project, { recursive: true, force: true }));
    expect(complaints).toBe('');
    const cluster = await CommandCluster.start(1);
    try {
      const printed: Record<string, string> = {};
      // One at a time: started together, the programs take the cores from the node whose answers they wait for.
      for (const name of Object.keys(outputs))
        printed[name] = await runExample(project, name, cluster.schedulerAddress);
      expect(printed).toEqual(outputs);
    } finally {
      await cluster.close();
    }
  },
  10 * minute,
);
