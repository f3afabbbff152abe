#!/usr/bin/env node
/**
 * Entry point of the programs `synod` and `synod-etcd`: loads the bundle of one command, and runs it. Both programs share
 * this file, because `npx @synod/cluster` works only if all `bin` entries name the same file.
 */
const [, program = '', ...args] = process.argv;
// Every user of the machine can read the command line of a process. Setting the title overwrites it.
if (args.some((arg) => /^--(etcd-)?user(=|$)/.test(arg))) process.title = `synod ${args[0]?.split('=')[0]}`;
const loadServer = () => import('./server.js');
// With pnpm and on Windows, a wrapper script starts this file, so `program` does not end in `synod-etcd`. To cover that
// case, also check whether the first argument is one of etcd's flags.
const isEtcd =
  program.endsWith('etcd') || (args[0]?.startsWith('-') && (await loadServer()).isFlagOfEtcd(args[0]));
const [command, ...flags] = isEtcd ? ['etcd', ...args] : args;

if (command === 'node' || command === 'etcd') await (await loadServer()).runServer(command, flags);
else await (await import('./tools.js')).runTool(command);
