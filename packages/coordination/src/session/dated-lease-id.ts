import type { Random } from '@flotilla/runtime';

/** The random bits below the time, by which leases of the same millisecond differ. */
const randomBits = 21;
/** Marks the ids that are used before their lease is known to be granted. Earlier releases never draw one. */
const earlyMark = 1n << 62n;
/** The longest plausible age of a lease; an id that implies a greater age carries no date. */
const longestLifeMs = 366 * 86_400_000;

/**
 * An id for a lease that says when it was asked for: Unix milliseconds above 21 random bits, 62 bits until 2039. So the key of a lock shows
 * when it was requested, and nothing need be stored for that.
 */
export function datedLeaseId(nowMs: number, random: Random): bigint {
  return (BigInt(Math.floor(nowMs)) << BigInt(randomBits)) + BigInt(random.integer(1, 2 ** randomBits));
}

/** As `datedLeaseId`, for a lease to which a key is attached before the grant is answered. */
export function earlyLeaseId(nowMs: number, random: Random): bigint {
  return datedLeaseId(nowMs, random) | earlyMark;
}

/**
 * When the lease with this id was asked for, in Unix milliseconds by the clock of whoever asked; `undefined` for an id that does not say,
 * as those of etcd and of its clients.
 */
export function leaseGrantTimeMs(leaseId: bigint, nowMs: number): number | undefined {
  const times = [leaseId, leaseId & ~earlyMark].map((id) => Number(id >> BigInt(randomBits)));
  // Clocks of two machines may differ a little.
  return times.find((atMs) => atMs > nowMs - longestLifeMs && atMs < nowMs + 60_000);
}
