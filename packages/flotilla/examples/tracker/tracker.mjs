// The tracker's data and jobs. An issue is { title, tags, assignee, priority, status }, and its key sorts by time.
const pageSize = 10;

/** Brings the database up to this release, starts the workers, and gives the calls that the server needs. */
export async function startTracker(db, sendMail) {
  const issues = db.collection('issues');
  const mails = db.queue('mails');
  await migrate(db, issues);
  await startJobs(db, issues, mails, sendMail);

  /** The mail commits with the issue, or not at all. */
  function notify(tx, issue, previous) {
    if (issue.assignee === null || issue.assignee === previous?.assignee) return;
    tx.in(mails).add({ to: issue.assignee, subject: `Assigned to you: ${issue.title}` });
  }

  return {
    add: (fields) =>
      db.transaction(async (tx) => {
        const issue = checked({ tags: [], assignee: null, priority: 2, ...fields, status: 'open' });
        notify(tx, issue);
        return tx.in(issues).add(issue);
      }),

    change: (key, fields) =>
      db.transaction(async (tx) => {
        const previous = await tx.in(issues).get(key);
        if (previous === undefined) throw refusal('There is no such issue.', 'notFound');
        const issue = checked({ ...previous, ...fields });
        notify(tx, issue, previous);
        tx.in(issues).put(key, issue);
      }),

    /** The index gives the order and excludes most issues, and the filter does the rest. */
    page(query) {
      const { index, ...range } = rangeOf(query);
      const filter = ({ value }) => matches(value, query);
      return issues.by(index).page({ ...range, filter, limit: pageSize, cursor: query.cursor });
    },

    /** Yields cursors, and whether the list should be read: at the beginning, after a reset, and when an issue enters, changes or leaves. */
    async *changes(query, after, signal) {
      const isListed = (issue) => issue !== undefined && matches(issue, query);
      let isNew = !after;
      for await (const item of db.changes([{ collection: issues }], { after, previous: true, signal })) {
        const isChanged = item.changes.some(({ value, previous }) => isListed(value) || isListed(previous));
        yield { cursor: item.cursor, isStale: isNew || item.reset || isChanged };
        isNew = false;
      }
    },
  };
}

/** Each step runs once, however many processes start. A later release adds a step. */
function migrate(db, issues) {
  return db.migrate({
    1: async () => {
      await issues.createIndex('status', { on: 'status' });
      await issues.createIndex('tag', { on: ['status', { path: 'tags', each: true }] });
      // No two open issues have the same title, and closing an issue frees its title.
      await issues.createIndex('title', {
        on: { path: 'title', ignoreCase: true },
        unique: true,
        where: { status: 'open' },
      });
    },
    // The first release had `urgent: true` in the place of a priority.
    2: async () => {
      await issues.rewrite('priorities', ({ urgent, ...issue }) => ({ priority: urgent ? 3 : 2, ...issue }));
      await issues.createIndex('work', {
        on: ['status', { path: 'assignee', nulls: true }, { path: 'priority', descending: true }],
      });
    },
  });
}

/** Every process works on both queues. The rate holds for all of them together, and each night has one job. */
async function startJobs(db, issues, mails, sendMail) {
  mails.work((job) => sendMail(job.value), { rate: { jobs: 2, perMs: 1_000 }, attempts: 5 });

  const digests = db.queue('digests');
  await digests.schedule('nightly', { cron: '0 3 * * *' }, null);
  digests.work(async (job) => {
    const counts = new Map();
    for await (const { value } of issues.by('work').scan({ equals: 'open' })) {
      if (value.assignee) counts.set(value.assignee, (counts.get(value.assignee) ?? 0) + 1);
    }
    // A job may run twice. The ids keep its second run from sending the mails again.
    for (const [to, count] of counts) {
      await mails.add({ to, subject: `Your open issues: ${count}` }, { id: `${job.id}/${to}` });
    }
  });
}

/** One person's issues come by priority. Other lists have the newest issue first. */
function rangeOf({ status, assignee, tag }) {
  if (assignee !== undefined) return { index: 'work', equals: [status, assignee] };
  if (tag !== undefined) return { index: 'tag', equals: [status, tag], reverse: true };
  return { index: 'status', equals: status, reverse: true };
}

function matches(issue, { status, assignee, tag, search }) {
  return (
    issue.status === status &&
    (assignee === undefined || issue.assignee === assignee) &&
    (tag === undefined || issue.tags.includes(tag)) &&
    issue.title.toLowerCase().includes(search.toLowerCase())
  );
}

/** A larger program would give the collection a schema, such as one of zod. */
function checked({ title, tags, assignee, priority, status }) {
  const fits = (text, pattern) => typeof text === 'string' && pattern.test(text);
  if (!fits(title, /^\P{Cc}{1,200}$/u)) throw refusal('A title is one line of 1 to 200 characters.');
  if (!Array.isArray(tags) || tags.length > 10 || !tags.every((tag) => fits(tag, /^[^\s\p{Cc}]{1,30}$/u))) {
    throw refusal('An issue has up to 10 tags, each a word of up to 30 characters.');
  }
  if (assignee !== null && !fits(assignee, /^[\w.+-]{1,64}@[\w.-]{1,100}$/)) {
    throw refusal('The assignee is a mail address.');
  }
  if (![1, 2, 3].includes(priority)) throw refusal('The priority is 1, 2 or 3.');
  if (!['open', 'closed'].includes(status)) throw refusal('The status is open or closed.');
  return { title, tags: [...new Set(tags)], assignee, priority, status };
}

/** An error that is the request's fault. It has a code, as Flotilla's errors do. */
export function refusal(message, code = 'invalidArgument') {
  return Object.assign(new Error(message), { code });
}
