export { hostOf, portOf } from '@flotilla/runtime';
export { answerCommandLine, type CommandLineProcess } from './answer-command-line.ts';
export { type CommandLine, type CommandLineOutput, readCommandLine, readConfigText } from './command-line.ts';
export { type ExitCode, exitCode } from './exit-code.ts';
export { cureOf } from './file-failure.ts';
export {
  type ForeignOption,
  type OptionRow,
  type ProgramOption,
  programOption,
  programOptions,
  type ShortRow,
} from './option.ts';
export {
  addressList,
  dialAddress,
  dialAddresses,
  isWildcard,
  listenAddress,
  logFormat,
  logLevel,
  schemaViolations,
  wholeNumber,
} from './option-schema.ts';
export { configFromSources, type OptionSources, OptionsError } from './option-sources.ts';
export { OptionsConfigError, type OptionViolation } from './options-config-error.ts';
export type { ProgramDescription } from './program-description.ts';
export { commonMeanings, meaningOf, ProgramError, reasonOf } from './program-error.ts';
export { createProgramLogger, isPrettyLog, type LogOptions, type LogOutput, showsColour } from './program-logger.ts';
export { ProgramOutput } from './program-output.ts';
export {
  insecureWarning,
  type Protection,
  protectionRows,
  protectionSchema,
  protectionViolations,
} from './protection.ts';
export { RunRecord } from './run-record.ts';
export {
  askToStop,
  logStopRequest,
  type StopHandlers,
  type StopRequest,
  type SupervisedProcess,
  stopOnRequest,
} from './stop-requests.ts';
export { type SiteOptions, siteRows, siteSchema, trustedSitesOf } from './trusted-sites.ts';
export { undecodedArgument } from './undecoded-argument.ts';
export { variableValue } from './variable-value.ts';
export { makeWritable, type RefuseDirectory } from './writable-directory.ts';
