/** `synod top`: a live view of the nodes, and of the problems that `synod explain` finds. */

import { setTimeout as sleep } from 'node:timers/promises';
import { printableLine } from '@synod/core/toolkit';
import { parseIntegerText } from '@synod/etcd-server/internal/http';
import type { ExplainDocument, NodeSummary } from '@synod/telemetry';
import { describeCauses, formatBytes, formatDuration } from '@synod/telemetry/internal';
import type { Command } from 'commander';
import type { RestClient } from '../api/rest-client.js';

import { addEndpointFlags, type EndpointFlags, withClient } from './endpoint.js';
import { readDiagnosis } from './explain.js';
import { shutdownRequested } from './shutdown-signal.js';
import { alignColumns, printLines, writeOutput } from './terminal.js';
import { wrapLine } from './text-columns.js';

/**
 * xterm control sequences that switch to the alternate screen and hide the cursor, switch back, and clear the screen.
 */
const screen = {
  enter: '\u001b[?1049h\u001b[?25l',
  leave: '\u001b[?25h\u001b[?1049l',
  clear: '\u001b[H\u001b[J',
};
const heading = ['node', 'role', 'commit', 'entries/s', 'lag', 'sync', 'rtt', 'links', 'free'];

/** Adds the command to a program. */
export function addTopCommand(program: Command): void {
  addEndpointFlags(program.command('top').description('watch nodes, rates and findings in the terminal'))
    .option('--interval-ms <ms>', 'time between updates', '1000')
    .addHelpText(
      'after',
      '\nExample:\n  $ synod top --endpoint http://127.0.0.1:8701\n\nq quits. If the output is not a terminal, one screen is printed.',
    )
    .action(top);
}

async function top(flags: EndpointFlags & { readonly intervalMs: string }): Promise<void> {
  const intervalMs = parseIntegerText(flags.intervalMs, '--interval-ms', 100, 3_600_000);
  await withClient(flags, async (client) => {
    const first = await readDiagnosis(client);
    if (process.stdout.isTTY && process.env.TERM !== 'dumb') return await watch(client, first, intervalMs);
    await sleep(intervalMs);
    printLines(linesOf(await readDiagnosis(client), first));
  });
}

async function watch(client: RestClient, first: ExplainDocument, intervalMs: number): Promise<void> {
  let last = first;
  let lines = linesOf(first, first);
  let isOpen = true;
  const draw = (): void => {
    const visible = lines
      .flatMap((line) => [...wrapLine(printableLine(line), process.stdout.columns || 80)])
      .slice(0, (process.stdout.rows || 24) - 1);
    writeOutput(`${screen.clear}${visible.join('\n')}\nq quits`);
  };
  const refresh = async (): Promise<void> => {
    while (isOpen) {
      draw();
      await sleep(intervalMs);
      try {
        const next = await readDiagnosis(client);
        lines = linesOf(next, last);
        last = next;
      } catch (error) {
        lines = [`no answer: ${describeCauses(error)}`, '', 'The last answer was:', ...linesOf(last, last)];
      }
    }
  };
  writeOutput(screen.enter);
  process.stdout.on('resize', draw);
  try {
    await Promise.race([shutdownRequested(), quitPressed(), refresh()]);
  } finally {
    isOpen = false;
    writeOutput(screen.leave);
  }
}

/** Resolves when the user presses q or Ctrl-C. Node.js restores the mode of the terminal at exit. */
function quitPressed(): Promise<void> {
  return new Promise((resolve) => {
    if (!process.stdin.isTTY) return;
    process.stdin.setRawMode(true).on('data', (keys) => {
      if (keys.includes('q') || keys.includes('\u0003')) resolve();
    });
  });
}

function linesOf(
  { timeMs, verdict, nodes, findings }: ExplainDocument,
  before: ExplainDocument,
): readonly string[] {
  const rows = nodes.map((node) => [
    node.id,
    node.role ?? 'unknown',
    cell(node.commitIndex),
    cell(rateOf(node, before.nodes)),
    cell(node.lag),
    cell(node.syncMs, formatDuration),
    cell(node.roundTripMs, formatDuration),
    cell(node.links, (links) => `${links}/${nodes.length - 1}`),
    cell(node.freeBytes, formatBytes),
  ]);
  return [
    `${new Date(timeMs).toISOString().slice(11, 19)}Z  ${verdict}`,
    '',
    ...alignColumns([heading, ...rows]),
    '',
    ...findings.flatMap(({ code, isPast, cause, next }) => [
      `${code}${isPast ? ' (past)' : ''}  ${cause}`,
      `  ${next}`,
    ]),
  ];
}

/**
 * Computes the rate between two samples. Time is measured by the node's uptime, so that neither a clock step nor a
 * restart gives a wrong rate.
 */
function rateOf(now: NodeSummary, earlier: readonly NodeSummary[]): number | undefined {
  const before = earlier.find(({ id }) => id === now.id);
  if (now.commitIndex === undefined || before?.commitIndex === undefined) return undefined;
  const elapsedMs = (now.uptimeMs ?? 0) - (before.uptimeMs ?? 0);
  return elapsedMs > 0 ? Math.round(((now.commitIndex - before.commitIndex) * 1_000) / elapsedMs) : undefined;
}

function cell(value: number | undefined, format: (value: number) => string = String): string {
  return value === undefined ? '-' : format(value);
}
