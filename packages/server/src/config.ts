import { ConfigError, checkConfig, wholeNumberViolations } from '@flotilla/runtime';

/** Limits and timeouts of a store's servers. Sizes are in bytes, times in milliseconds. */
export interface ServerConfig {
  /** The longest key of a raw request; clients put up to 16 bytes before those of their users. */
  readonly maxKeyBytes: number;
  /** The longest value of a raw request. */
  readonly maxValueBytes: number;
  /** The longest request of a client, encoded; covers key, value and what surrounds them. */
  readonly maxRequestBytes: number;
  /** The most writes of one batch; the store refuses more than its own `maxBatchOperations`. */
  readonly maxBatchWrites: number;
  /** The most pairs that one scan may ask for. */
  readonly maxScanPairs: number;
  /** A scan ends after the pair with which its keys and values reach this. */
  readonly maxScanBytes: number;
  /** The longest message of any kind; a longer one is refused before it is read. Holds a raft message with one largest entry. */
  readonly maxMessageBytes: number;
  /** Streams, that is calls under way, on one connection. */
  readonly maxConcurrentStreams: number;
  /** Commands of one stream that may be under way; then the stream is read no further. The rest of a batch waits as bytes. */
  readonly maxStreamedCommands: number;
  /** Subscriptions to state machines that may be open at once; each takes a few kilobytes, and no stream of its own. */
  readonly maxSubscriptions: number;
  /** How often a silent client is probed, and how long the answer may take before its calls, watches and streams are ended. */
  readonly keepaliveTimeMs?: number;
  readonly keepaliveTimeoutMs?: number;
  /** How long a shutdown waits for calls under way before it cuts them off. */
  readonly shutdownTimeoutMs: number;
  /** A snapshot stream that sends nothing for this long is given up. */
  readonly snapshotIdleTimeoutMs: number;
}

/** The limits that clients are promised. */
export const defaultServerConfig: Required<ServerConfig> = Object.freeze({
  maxKeyBytes: 8 * 1024 + 16,
  maxValueBytes: 6 * 1024 * 1024,
  maxRequestBytes: 8 * 1024 * 1024,
  maxBatchWrites: 1_024,
  maxScanPairs: 10_240,
  maxScanBytes: 8 * 1024 * 1024,
  maxMessageBytes: 16 * 1024 * 1024,
  maxConcurrentStreams: 1_024,
  maxStreamedCommands: 4_096,
  maxSubscriptions: 100_000,
  // A client whose event loop stands still for less than the time-out keeps its connection.
  keepaliveTimeMs: 30_000,
  keepaliveTimeoutMs: 20_000,
  shutdownTimeoutMs: 5_000,
  snapshotIdleTimeoutMs: 30_000,
});

/** How a store talks to the other stores. Sizes are in bytes, times in milliseconds. */
export interface TransportConfig {
  /** Messages that may wait for one store; one more is refused with `full`. */
  readonly maxQueuedMessages: number;
  /** Bytes of entries that may wait for one store; a single larger message still passes when nothing else waits. */
  readonly maxQueuedBytes: number;
  /** The first pause before a lost connection is tried again; doubles with each failure, and is shortened by up to half by chance. */
  readonly reconnectInitialMs: number;
  readonly reconnectMaxMs: number;
  /** How long an address may take to resolve. */
  readonly resolveTimeoutMs: number;
  /** How often an idle connection is probed, and how long the answer may take before the connection counts as dead. */
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** Snapshot files travel in chunks of this size. */
  readonly snapshotChunkBytes: number;
  /** How long one snapshot may take altogether. */
  readonly snapshotTimeoutMs: number;
}

/** Values for stores on one network. */
export const defaultTransportConfig: TransportConfig = Object.freeze({
  maxQueuedMessages: 8_192,
  maxQueuedBytes: 64 * 1024 * 1024,
  reconnectInitialMs: 100,
  reconnectMaxMs: 1_000,
  resolveTimeoutMs: 3_000,
  keepaliveTimeMs: 5_000,
  keepaliveTimeoutMs: 3_000,
  snapshotChunkBytes: 1024 * 1024,
  snapshotTimeoutMs: 600_000,
});

/** A configuration that cannot be used, with every reason at once. */
export class ServerConfigError extends ConfigError {
  constructor(what: string, violations: readonly string[]) {
    super(`invalid ${what} configuration`, violations);
    this.name = 'ServerConfigError';
  }
}

/**
 * Completes a configuration with the defaults and freezes it.
 *
 * @throws {ServerConfigError} with code `invalidConfig` that names every violation.
 */
export function resolveServerConfig(partial: Partial<ServerConfig> = {}): ServerConfig {
  return checkConfig(
    { ...defaultServerConfig, ...partial },
    { violationsOf: serverViolations, refuse: (violations) => new ServerConfigError('server', violations) },
  );
}

function serverViolations(config: ServerConfig): string[] {
  const violations = wholeNumberViolations(config);
  if (config.maxRequestBytes < config.maxKeyBytes + config.maxValueBytes) {
    violations.push('maxRequestBytes: must hold the largest key with the largest value');
  }
  if (config.maxMessageBytes < config.maxRequestBytes) {
    violations.push('maxMessageBytes: must be at least maxRequestBytes');
  }
  return violations;
}

/**
 * Completes a configuration with the defaults and freezes it.
 *
 * @throws {ServerConfigError} with code `invalidConfig` that names every violation.
 */
export function resolveTransportConfig(partial: Partial<TransportConfig> = {}): TransportConfig {
  return checkConfig(
    { ...defaultTransportConfig, ...partial },
    { violationsOf: transportViolations, refuse: (violations) => new ServerConfigError('transport', violations) },
  );
}

function transportViolations(config: TransportConfig): string[] {
  const violations = wholeNumberViolations(config);
  if (config.reconnectMaxMs < config.reconnectInitialMs) {
    violations.push('reconnectMaxMs: must be at least reconnectInitialMs');
  }
  return violations;
}
