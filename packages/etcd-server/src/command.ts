/** The command `npx @synod/etcd-server`: runs an in-memory cluster until it is interrupted or a given command ends. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { parseArgs } from 'node:util';
import type { EngineKind } from '@synod/core';
import { printableLine } from '@synod/core/toolkit';
import { ListenError } from './http/listeners.js';
import { startEtcd } from './start-etcd.js';

const help = `Usage: npx @synod/etcd-server [options] [-- command...]

Runs a cluster with etcd's v3 API (gRPC and JSON) on 127.0.0.1. Data is kept in memory.
If you give a command, it runs with ETCDCTL_ENDPOINTS set. The server then exits with the command's exit code.

Options:
  --nodes N        number of nodes, 1 to 9 (default 1)
  --engine NAME    raft or paxos (default raft)
  --port PORT      port of the first node; 0 picks free ports (default 2379, or 0 if you give a command)
  -h, --help       show this text

Examples:
  npx @synod/etcd-server
  npx @synod/etcd-server --nodes 3 -- npm test

For durable data and etcd's own flags, use "synod etcd" from @synod/cluster.`;

const signals = ['SIGINT', 'SIGTERM'] as const;

/** Runs the command line of this process, and returns the exit code. */
export function runProgram(): Promise<number> {
  return run().catch((error: NodeJS.ErrnoException) => {
    console.error(`error: ${printableLine(describe(error))}`);
    if (error.code === 'ERR_PARSE_ARGS_UNKNOWN_OPTION') console.error(`\n${help}`);
    return /^(INVALID_ARGUMENT|ERR_PARSE_ARGS)/.test(error.code ?? '') ? 2 : 1;
  });
}

async function run(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      nodes: { type: 'string', default: '1' },
      engine: { type: 'string', default: 'raft' },
      port: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    console.log(help);
    return 0;
  }
  const [command, ...commandArguments] = positionals;
  const port = Number(values.port ?? (command === undefined ? 2379 : 0));
  const etcd = await startEtcd({ nodes: Number(values.nodes), engine: values.engine as EngineKind, port });
  const endpoints = etcd.endpoints.join(',');
  try {
    if (command !== undefined) return await runCommand(command, commandArguments, endpoints);
    const interrupted = Promise.race(signals.map((signal) => once(process, signal)));
    console.log(`ready to serve client requests at ${endpoints}`);
    await interrupted;
    return 0;
  } finally {
    await etcd.close();
  }
}

function runCommand(command: string, commandArguments: string[], endpoints: string): Promise<number> {
  const options = { stdio: 'inherit', env: { ...process.env, ETCDCTL_ENDPOINTS: endpoints } } as const;
  // On Windows, npm and the programs of packages are batch files, which only the shell can start.
  const child =
    process.platform === 'win32'
      ? spawn([command, ...commandArguments].map(quoteForWindows).join(' '), { ...options, shell: true })
      : spawn(command, commandArguments, options);
  for (const signal of signals) process.on(signal, () => child.kill(signal));
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code, signal) =>
      resolve(signal === null ? (code ?? 1) : 128 + constants.signals[signal]),
    );
  });
}

/**
 * Quotes a word for cmd.exe and for the program that cmd.exe starts. A plain word stays as it is, because a batch file
 * whose name is quoted cannot find its own directory.
 */
function quoteForWindows(word: string): string {
  if (/^[\w@:./\\-]+$/.test(word)) return word;
  // Backslashes are special only before a quote.
  const escaped = word.replace(/\\+(?="|$)/g, '$&$&').replaceAll('"', '""');
  return `"${escaped}"`;
}

function describe(error: NodeJS.ErrnoException): string {
  const { code, message, path } = error;
  if (error instanceof ListenError) return error.messageFor('--port');
  if (code === 'ENOENT') return `the command ${path} was not found`;
  if (code === 'ERR_PARSE_ARGS_UNKNOWN_OPTION') return message.split('. ')[0] ?? message;
  return message;
}
