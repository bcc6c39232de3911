const unitMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };
/** Timers cannot wait longer. */
const longestMs = 2 ** 31 - 1;

/**
 * The milliseconds that the header `grpc-timeout` allows a call; `undefined` for no limit. Source: gRPC's `PROTOCOL-HTTP2.md`, "Timeout".
 */
export function timeoutMsOf(header: string | undefined): number | undefined {
  if (header === undefined || !/^\d{1,8}[HMSmun]$/.test(header)) return undefined;
  const ms = Math.ceil(Number(header.slice(0, -1)) * (unitMs[header.slice(-1)] as number));
  return ms > longestMs ? undefined : ms;
}

/** The header `grpc-timeout` for a number of milliseconds. The header has at most eight digits. */
export function timeoutHeaderOf(timeoutMs: number): string {
  const ms = Math.max(1, Math.ceil(timeoutMs));
  return ms < 1e8 ? `${ms}m` : `${Math.min(Math.ceil(ms / 1_000), 1e8 - 1)}S`;
}
