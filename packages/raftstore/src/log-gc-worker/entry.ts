import { serveTaskHandler } from '@flotilla/actor';
import { performSegmentTask, type SegmentTask } from '@flotilla/engine';

/** The data that the thread is started with. */
export interface LogGcThreadData {
  readonly logPath: string;
}

serveTaskHandler<SegmentTask, number, LogGcThreadData>(({ logPath }) => ({
  handle: (task, emit) => emit(performSegmentTask(logPath, task)),
}));
