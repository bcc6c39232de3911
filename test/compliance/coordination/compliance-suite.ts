import { callCompliance } from './call-compliance.ts';
import type { ComplianceCase } from './compliance-fixture.ts';
import { leaseCompliance } from './lease-compliance.ts';
import { rangeCompliance } from './range-compliance.ts';
import { transactionCompliance } from './transaction-compliance.ts';
import { watchCompliance } from './watch-compliance.ts';
import { writeCompliance } from './write-compliance.ts';

export type { ComplianceCase, ComplianceHarness } from './compliance-fixture.ts';

/** The cases that every implementation of `CoordinationBackend` has to pass, by topic. Independent of any test runner. */
export const coordinationCompliance: Readonly<Record<string, readonly ComplianceCase[]>> = {
  reads: rangeCompliance,
  writes: writeCompliance,
  transactions: transactionCompliance,
  leases: leaseCompliance,
  watches: watchCompliance,
  calls: callCompliance,
};
