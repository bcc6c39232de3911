// Loaded first in a process and in each of its threads. Notes each session of `node:http2` in the file HTTP2_SESSIONS, with its stack.
const { createHook } = require('node:async_hooks');
const { appendFileSync } = require('node:fs');

createHook({
  init(_id, type) {
    if (type === 'HTTP2SESSION')
      appendFileSync(process.env.HTTP2_SESSIONS, `${process.argv[1]}: ${new Error('a session').stack}\n`);
  },
}).enable();
