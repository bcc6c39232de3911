// Under any lasting load, however light, Node 24 lets the young generation of the heap grow to 128 MiB, four times that of Node 20.
// Only a flag at the start of the process limits it. So before anything is loaded, the process replaces itself by one with that flag, and keeps
// its id, its environment and its standard streams. Unlike `--max-semi-space-size`, this flag leaves the smaller limits of worker threads in force.
const flag = '--scavenger-max-new-space-capacity-mb=8';

const { argv, argv0, env, execArgv, execPath, platform, versions } = process;
const isSizeChosen = /semi.space|new.space|max.heap.size/.test([env.NODE_OPTIONS, ...execArgv].join(' '));
// Other inherited descriptors would be closed, such as the channel to a parent or a file that an option names by its number.
const needsDescriptors =
  process.send !== undefined || [...argv, ...Object.values(env)].some((text) => /\/(dev|self)\/fd\//.test(text));
const canReplaceItself = platform !== 'win32' && process.execve !== undefined && process.permission === undefined;

if (versions.node.startsWith('24.') && canReplaceItself && !isSizeChosen && !needsDescriptors) {
  process.execve(execPath, [argv0, ...execArgv, flag, ...argv.slice(1)]);
}
