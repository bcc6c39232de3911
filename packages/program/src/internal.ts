export { ProgramOutput } from './program-output.ts';
export { RunRecord } from './run-record.ts';
export { logStopRequest } from './stop-requests.ts';
