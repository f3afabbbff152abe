/** `npm run lab -- costs`: searches for the hostile input that costs a node the most memory and CPU per byte sent. */
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@synod/core';
import { cleanUp, residentBytes } from '@synod/testing/internal/processes';
import { Command } from 'commander';
import { countFrom, parseCount, someOf } from '../flags.js';
import { varyChoices } from '../steps/requests.js';
import { etcdFloods, httpFloods } from './floods.js';
import { limitMiB, startTarget, type Target } from './targets.js';

/** The subcommand `costs`. It needs Linux. */
export const command = new Command('costs')
  .description(
    `Floods a node that has ${limitMiB} MiB. Exits with 1 if it ends, exceeds that, or fails a logged-in client.`,
  )
  .option('--targets <list>', 'program, embed', someOf(['program', 'embed']), ['program', 'embed'])
  .option(
    '--rounds <count>',
    'floods of each kind; every second one varies the costliest so far',
    parseCount,
    4,
  )
  .option('--ms <ms>', 'duration of each flood', parseCount, 3000)
  .option('--seed <number>', 'seed of the choices', countFrom(0), 1)
  .option('--only <pattern>', 'sends only the kinds whose name matches', (text) => new RegExp(text), /./)
  .option('--login', 'gives the attacker a login; other clients may then be refused')
  .action(
    async (flags: {
      targets: string[];
      rounds: number;
      ms: number;
      seed: number;
      only: RegExp;
      login?: true;
    }) => {
      const random = new Random(flags.seed);
      for (const name of flags.targets) {
        const target = await startTarget(name);
        const kinds = Object.entries({ ...httpFloods, ...etcdFloods });
        for (const [kind, create] of kinds.filter(([each]) => flags.only.test(each))) {
          let worst = { choices: [] as number[], cost: 0 };
          for (let round = 0; round < flags.rounds && target.process.isRunning; round++) {
            const { pick, choices } = varyChoices(random, round % 2 === 1 ? worst.choices : []);
            const port = pick(0, 0, 0, 1);
            const wanted = pick(1, 30, 900, 4000);
            const parts = create(pick, flags.login ? target.token : pick('', 'wrong'));
            const bytes = Buffer.concat(parts.map((part) => Buffer.from(part)));
            // Limit the total to about 300 MB. More could exhaust the kernel's TCP memory, which both ends share.
            const connections = Math.min(wanted, Math.ceil(300e6 / bytes.length));
            const { sent, peak, growth, cpuMs, slowestMs, failure } = await flood(
              target,
              port,
              connections,
              bytes,
              flags.ms,
            );
            const cost = (growth + 1e6 * cpuMs) / sent;
            if (cost > worst.cost) worst = { choices, cost };
            const problem =
              !target.process.isRunning ||
              peak > limitMiB * 2 ** 20 ||
              (failure && !flags.login) ||
              /space exceeded/.test(failure);
            if (problem) process.exitCode = 1;
            console.log(
              `${problem ? 'FAIL' : 'ok  '} ${name}, ${kind}, ${port ? 'peer' : 'client'} port, ${connections} × ${bytes.length} B: peak ${peak >> 20} MiB, ${(growth / sent).toFixed(1)} B/B, ${((1e6 * cpuMs) / sent).toFixed(0)} ns/B, slowest write ${slowestMs.toFixed(0)} ms ${failure}`,
            );
          }
        }
        await cleanUp();
      }
      process.exit();
    },
  );

/**
 * Floods the target for `ms`, and measures its memory and its main thread's CPU time. Each connection sends `bytes`,
 * never reads, and is replaced when it closes. Meanwhile a legitimate client checks that it can still write.
 */
async function flood(target: Target, portOffset: number, connections: number, bytes: Buffer, ms: number) {
  const { pid } = target.process;
  const cpuMs = () => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'latin1'), 10) / 1e6;
  const before = { memory: residentBytes(pid), cpuMs: cpuMs() };
  const result = { sent: 1, peak: 0, growth: 0, cpuMs: 0, slowestMs: 0, failure: '' };
  const sockets = new Set<Socket>();
  const timer = setInterval(() => {
    for (let count = 0; count < 50 && sockets.size < connections; count++) {
      const socket = connect(target.port + portOffset, '127.0.0.1', () => (result.sent += bytes.length + 1));
      sockets.add(
        socket
          .on('error', () => {})
          .on('close', () => sockets.delete(socket))
          .pause(),
      );
      socket.write(bytes);
    }
    if (!target.process.isRunning) return;
    result.peak = Math.max(result.peak, residentBytes(pid) || 0);
    result.growth = Math.max(0, result.peak - before.memory);
  }, 20);
  for (const endMs = performance.now() + ms; performance.now() < endMs; await sleep(50)) {
    const startMs = performance.now();
    await target.write().catch((error: Error) => (result.failure = error.message));
    result.slowestMs = Math.max(result.slowestMs, performance.now() - startMs);
  }
  clearInterval(timer);
  for (const socket of sockets) socket[socket.connecting ? 'destroy' : 'resetAndDestroy']();
  return { ...result, cpuMs: target.process.isRunning ? cpuMs() - before.cpuMs : 0 };
}
