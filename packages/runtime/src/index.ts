export { callAddon, guardWorkerThreads, isDescendantOf, joinAddonGate, terminateThread } from './addon-gate.ts';
export { assert, InvariantError, unreachable } from './assert.ts';
export { Backlog } from './backlog.ts';
export { type BackoffBounds, backoffMs } from './backoff.ts';
export { ByteRing } from './byte-ring.ts';
export type { CertificatePlace, CertificateSet, Certificates, PeerCertificates, TlsLimits } from './certificates.ts';
export {
  type CheckedFile,
  type CheckedRecord,
  parseCheckedText,
  readCheckedFile,
  writeCheckedFile,
} from './checked-file.ts';
export { crc32c } from './checksum.ts';
export { boundedClient, type ClientInfo, clientOf, clientText, noteClient, unknownClient } from './client-info.ts';
export { type Clock, processClock, systemClock } from './clock.ts';
export { CloseWaits, type GiveUpReason } from './close-waits.ts';
export {
  type CloseOptions,
  Closing,
  type ClosingStep,
  closeOptionCheck,
  defaultCloseMs,
  SingleClose,
} from './closing.ts';
export { ConfigError, type ConfigRules, checkConfig, wholeNumberViolations } from './config.ts';
export { Deadline, type DeadlineEnd, type DeadlineErrors, type DeadlineLimits } from './deadline.ts';
export { DeadlineQueue, type QueuedDeadline } from './deadline-queue.ts';
export { DelayLimit, type LimitBounds } from './delay-limit.ts';
export { hasFreeDescriptors, lacksDescriptors, startWithFreeDescriptors } from './descriptor-shortage.ts';
export {
  makeDirectoryDurably,
  removeDrafts,
  renameDurably,
  renameFile,
  replaceFileDurably,
  syncDirectory,
  syncFile,
} from './durable-files.ts';
export { createElapsedClock } from './elapsed-clock.ts';
export { hasCode } from './error-code.ts';
export { firstWhere } from './first-where.ts';
export { CodedError, FlotillaError } from './flotilla-error.ts';
export { fnv32, fnv32OfText } from './fnv-hash.ts';
export { hostOf, isDialable, isLoopback, portOf } from './host-port.ts';
export { LateTicks } from './late-ticks.ts';
export { Line, type Link } from './line.ts';
export { type AskConnection, type DownLink, directRoute, type LinkSocket, type Links, type Route } from './links.ts';
export type { LogFields, Logger, LogLevel } from './logger.ts';
export { createMemoryLogger, type LogLine, type MemoryLogger } from './memory-logger.ts';
export { nearestName } from './nearest-name.ts';
export { notLoadedError } from './not-loaded-error.ts';
export { firstAborted, isUsableSignal, joinAbort, onceAborted, untilAborted, whenAborted } from './once-aborted.ts';
export {
  isSetToUndefined,
  type KnownOptions,
  type OptionAdvice,
  type OptionCheck,
  optionCheck,
  optionChecksWith,
  optionsFlawOf,
  rangeFlawOf,
  unknownOption,
} from './option-check.ts';
export { namesIfThere, readIfThere, readIfThereSync, removeIfThere } from './optional-files.ts';
export { asOverloaded, inheritOverload, isOverloaded, type Overload, textOfRepetitionFailure } from './overload.ts';
export { copyBytes, copyToBuffer, copyToOwnBuffer, unpooled, withOwnBytes } from './own-bytes.ts';
export { createPinoLogger, type LogDestination, type PinoLoggerOptions } from './pino-logger.ts';
export { keepPrivate } from './private-directory.ts';
export type { Random } from './random.ts';
export { realNextTick } from './real-timers.ts';
export { isAbortSignal, isBuiltInError, isPlainObject, isUrl, viewInThisRealm } from './realms.ts';
export { rejecting } from './rejecting.ts';
export { followWaits, noteWait } from './request-waits.ts';
export { type Look, pauseAfter, poll, type RepeatPlan, type RetryPlan, repeat, retry, retryPolicies } from './retry.ts';
export { runBounded } from './run-bounded.ts';
export type { Runtime } from './runtime.ts';
export { createSeededRandom } from './seeded-random.ts';
export { type Permit, Semaphore } from './semaphore.ts';
export { withSharedBeat } from './shared-beat.ts';
export { silentLogger } from './silent-logger.ts';
export { SimulatedClock } from './simulated-clock.ts';
export { type SimulatedRuntime, SimulatedWorld } from './simulated-world.ts';
export { sleepOn } from './sleep.ts';
export { StandardLog } from './standard-log.ts';
export { createSystemRuntime, type SystemRuntimeOptions } from './system-runtime.ts';
export { createSystemTimers } from './system-timers.ts';
export {
  asDate,
  asMilliseconds,
  inMilliseconds,
  type Milliseconds,
  type TemporalDuration,
  type TemporalInstant,
} from './temporal-arguments.ts';
export { runSteps, type Steps, TimeSlice } from './time-slice.ts';
export { formatDuration, formatTime, parseDuration, parseTime } from './time-text.ts';
export { afterContinuations, keepProcessAlive, nextTurn, type TimerHandle, type Timers } from './timers.ts';
export { TransientMap } from './transient-map.ts';
export { utf8BytesOf, utf8TextFrom, utf8TextOf } from './utf8-text.ts';
export { nextUuid, uuidText } from './uuid.ts';
export { type FileWrite, FileWriteError, isStandardOutput, isStream, writeWholeFile } from './whole-file.ts';
