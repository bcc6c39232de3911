// Runs the comparison of large collections with Node's default heap, so that the process's memory is what a program would have.
import { compareLargeCollections } from './large-collection.ts';

await compareLargeCollections((line) => process.stdout.write(`${line}\n`), JSON.parse(process.argv[2] as string));
