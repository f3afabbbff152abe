#!/usr/bin/env node
/** Entry point of `npx @synod/etcd-server`. It has no import statement, so the version of Node.js is checked first. */
const { runProgram } = await import('./command.js');
process.exitCode = await runProgram();
