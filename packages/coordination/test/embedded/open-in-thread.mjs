// Opens the directory that the parent names, and tells the parent how that ended.
import { parentPort, workerData } from 'node:worker_threads';
import { openEmbeddedCoordination } from '../../dist/index.js';

try {
  await (await openEmbeddedCoordination({ dataDirectory: workerData })).close();
  parentPort.postMessage('opened');
} catch (error) {
  parentPort.postMessage(error.code);
}
