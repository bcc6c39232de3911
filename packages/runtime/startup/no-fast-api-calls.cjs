// Stops V8 from compiling "fast API calls" into Node.js, in all threads of the process. Every entry of the package and every command runs this line.
//
// V8 keeps a typed array of up to 64 bytes in its heap. `Buffer.compare`, `equals`, `copy`, `write`, `crc32` and others move such an array out
// of the heap, which can start a garbage collection. If that discards the optimized caller during a fast call, V8 ends the process with
// "Lazy deopt after a fast API call". Flotilla passes such arrays to Node.js, and returns them to programs that do the same.
//
// Node's own modules compile more slowly once a flag has changed, because their code cache no longer fits. So an entry runs it last.
//
// Rejected: keeping short arrays out of the heap. Each then takes twenty times as long to make, and a program's own arrays would have to be copied.
process.getBuiltinModule('node:v8').setFlagsFromString('--no-turbo-fast-api-calls');
