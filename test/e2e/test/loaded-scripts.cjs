// Loaded first in a process and in each of its threads. Writes the address of every script that the thread compiles, however the script
// is loaded, into a file of that thread in the directory LOADED_SCRIPTS.
const { appendFileSync } = require('node:fs');
const { Session } = require('node:inspector');
const { join } = require('node:path');
const { threadId } = require('node:worker_threads');

const list = join(process.env.LOADED_SCRIPTS, `${process.pid}-${threadId}`);
const session = new Session();
session.connect();
session.on('Debugger.scriptParsed', ({ params: { url } }) => {
  if (url.startsWith('file:')) appendFileSync(list, `${url}\n`);
});
session.post('Debugger.enable');
