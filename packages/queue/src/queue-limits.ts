/** The limits of queues, and the numbers that tune them. */
export const limits = {
  // What callers may ask for.
  maxNameLength: 122, // With its prefix this is the longest name of a collection.
  maxIdBytes: 256, // Also of a schedule's name. A lease lists the ids of its jobs.
  maxTransactionJobs: 0x100000, // The jobs that the digits of a position can number.
  maxConcurrency: 10_000,
  maxAttempts: 1_000_000,
  minLeaseMs: 100,
  maxLeaseMs: 86_400_000,
  maxTimerMs: 2 ** 31 - 1, // Node fires a longer timer at once.
  maxRateJobs: 1_000_000_000,
  maxCronLength: 1_000,

  // Defaults.
  defaultAttempts: 3,
  defaultBackoffMs: 1_000,
  maxBackoffMs: 3_600_000, // Doubling ends here.
  defaultLeaseMs: 10_000,
  defaultKeepIdMs: 86_400_000,
  defaultListedJobs: 1_000,

  // Records.
  maxCarriedBytes: 512, // A larger value has a key of its own.
  alwaysCarriedBytes: 64, // Such a value is no longer than the rest of its job's entry in a lease.
  maxCarriedRounds: 4, // A lease writes another carried value so often, and then moves it to `job/`.
  minBundleJobs: 3, // A bundle has two keys.
  maxBundleJobs: 64, // With more jobs a bundle saves little more, and is cut more often.
  pageJobs: 16, // The jobs of a lease's page, which takes more only to keep a bundle together.
  roundsBeforePage: 4, // A job that outlasts so many writes of its lease may move to a page.
  maxErrorLength: 1_000, // Of an error's name, code and message.
  maxStackLength: 4_000,
  maxCauses: 8,
  rateSteps: 64, // The starts within one such part of a rate's window share an entry.
  shortestSpanMs: 1_024, // Of the spans by which delayed jobs are counted.
  firstDeferralMs: 60_000, // A date's place lies at most this far behind both the date and the present. Each deferral doubles that.
  leastSetBackMs: 5_000, // Schedules wait for a clock that was set back by less, so that no occurrence comes twice.

  // Transactions.
  maxBatchJobs: 1_024, // Concurrent calls of `add` share a transaction up to here.
  maxBatchBytes: 1024 * 1024,
  transactionsPerFold: 64, // By chance, which serves also where every process adds a single job.
  maxFoldedRecords: 1_024,
  maxOccurrencesAtOnce: 128, // Fewer if their values reach `maxBatchBytes`.
  maxUnlockedOccurrences: 4, // To compute so few in vain costs no more than a lock.
  scheduleValuesPerRead: 16, // Each may have megabytes.
  maxClearedJobs: 64, // In one piece of `clear`, for which workers may have to wait.
  listPageJobs: 256,
  surveyedQueuesAtOnce: 16,
  singlySurveyedQueues: 16, // Beyond these, a survey lists keys by pages.
  surveyedPageKeys: 512,

  // Rounds.
  renewalShare: 0.2, // After this share of its time a lease is renewed.
  trustedShare: 0.7, // After this share the worker no longer trusts it. The rest allows for clocks that drift.
  roundsPerLease: 4, // A lease is lengthened to the time of so many rounds. Two of them have to fit into its trusted share.
  roundsOfLongLease: 8, // After so many quicker rounds it is short again.
  stallMs: 12_000, // A worker reports that it has tried something for so long. A request that fails reports itself after 10 s.
  stallCheckMs: 1_000,
  slowRoundShare: 0.1, // A slower round halves the scan limit, so that a slow database costs no lease.
  minScanLimit: 8,
  maxScanLimit: 1_024, // The most records that a round reads, and the most jobs that it takes.
  maxTakenBytes: 32 * 1024 * 1024, // The values that a round reads for free slots, beyond the first.
  maxClockReadingLeases: 6, // A round without a timestamp counts on from a reading of the clocks that is at most so many leases old.
  conflictsWithoutPause: 2,
  failuresBeforeLine: 3, // After so many failed rounds in a row, a round waits in line. Shards do not help against calls that change the first jobs.
  deathsOfPoisonJob: 2, // A job is not taken for poison before so many workers in a row have died with it.
  maxPoisonCrowd: 16, // Jobs that were lost among more than these are not taken for poison before their attempts are used up.
  closingGraceMs: 5_000, // For the handlers when a client closes in its default time, and for a closed worker's last records.
  returningSilenceMs: 1_500, // Once its time is over, a worker's close waits for the return of its jobs until the cluster is silent for so long.
  probeMs: 2_000, // The timeout of the reads by which a closing worker learns whether the cluster answers.

  // Prefetching.
  quickJobMs: 50, // Only quicker jobs are prefetched.
  prefetchMs: 100, // A worker prefetches what its slots get through in this time.
  maxPrefetchJobs: 256,
  maxPrefetchBytes: 1024 * 1024,
  prefetchPerQuickJob: 16, // The prefetch grows by so many jobs with each quick one.
  maxSlotWaitMs: 250, // A job that has waited this long for a slot goes back, so that another worker can run it.

  // Polling.
  pollEveryMs: 1_000, // How often a busy worker looks at the leases of others, and for jobs behind its place.
  lateCommitMs: 1_000, // A position is from the start of a transaction, so jobs appear a little in the past.
  minSleepMs: 5, // The database's time may stand still for a moment.
  maxSleepMs: 60_000, // The database's time may jump.
  leapCheckMs: 250, // How often a worker compares the two clocks of its process.
  leastLeapMs: 100,
  maxChangesBehind: 1_024, // A worker that has not caught up during so many changes ends its watch.
  standByMs: 250, // The pause of a worker while another adds the jobs of schedules.

  // Shards.
  shardsForMs: 1_000, // Then a worker goes back to the first jobs, which must not wait for a busy worker.
  minShards: 4,
  maxShards: 16,
  blocksPerShard: 4, // With so many blocks of jobs for each shard, a shard is seldom empty.
};
