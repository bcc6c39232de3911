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
