/** Validates and describes each kind of injected fault. */

import { InvalidArgumentError, type NodeId } from '@synod/core';
import { describeValue, parseInteger } from '@synod/core/toolkit';
import { fieldOf } from '@synod/etcd-server/internal/http';
import type { ActiveFault, FaultType } from './rest-documents.js';

interface FaultKind {
  /** Number of nodes that a fault of this kind must name. Default: one or more. */
  readonly nodes?: 0 | 1 | 2;
  /** Range of the amount, if the kind has one. */
  readonly range?: readonly [least: number, most: number];
  describe(nodes: readonly NodeId[], amount: number): string;
}

const delayMsMax = 10_000;
const yearMs = 365 * 24 * 3_600_000;

const kinds: Readonly<Record<FaultType, FaultKind>> = {
  pause: { nodes: 1, describe: ([node]) => `${node} paused` },
  partition: { describe: (nodes) => `${nodes.join(', ')} partitioned from the others` },
  cut: { nodes: 2, describe: ([a, b]) => `link ${a}–${b} cut` },
  'cut-one-way': { nodes: 2, describe: ([from, to]) => `link cut from ${from} to ${to}` },
  delay: { nodes: 2, range: [1, delayMsMax], describe: ([a, b], ms) => `link ${a}–${b} delayed by ${ms} ms` },
  loss: { nodes: 2, range: [1, 99], describe: ([a, b], percent) => `link ${a}–${b} with ${percent} % loss` },
  'slow-disk': {
    nodes: 1,
    range: [1, delayMsMax],
    describe: ([node], ms) => `disk of ${node} slower by ${ms} ms`,
  },
  'full-disk': { nodes: 1, describe: ([node]) => `disk of ${node} full` },
  clock: {
    nodes: 1,
    range: [-yearMs, yearMs],
    describe: ([node], ms) => `clock of ${node} ${Math.abs(ms) / 1000} s ${ms < 0 ? 'behind' : 'ahead'}`,
  },
  'slow-worker': {
    nodes: 1,
    // The maximum delay is less than the timeout of the demo's requests to its workers.
    range: [1, 5_000],
    describe: ([worker], ms) => `${worker} slower by ${ms} ms`,
  },
  'drop-results': {
    nodes: 0,
    range: [1, 100],
    describe: (_, percent) => `${percent} % of UDP packets dropped`,
  },
  'corrupt-results': {
    nodes: 0,
    range: [1, 100],
    describe: (_, percent) => `${percent} % of UDP packets corrupted`,
  },
};

/** All kinds of faults. */
export const faultTypes: readonly string[] = Object.keys(kinds);

/**
 * Validates the JSON of a fault, and adds its id and description. Does not check that its nodes exist.
 *
 * @throws InvalidArgumentError that names the invalid field.
 */
export function parseFault(document: unknown): ActiveFault {
  const type = fieldOf(document, 'type');
  if (!isFaultType(type))
    throw new InvalidArgumentError(
      `type is ${describeValue(type)}: it must be one of ${faultTypes.join(', ')}`,
    );
  const { range, describe } = kinds[type];
  const nodes = parseNodes(fieldOf(document, 'nodes'), type);
  const given = fieldOf(document, 'amount');
  if (range === undefined && given !== undefined)
    throw new InvalidArgumentError(`${type} has no amount: omit it`);
  if (range !== undefined && given === undefined)
    throw new InvalidArgumentError(`${type} needs an amount: add an integer from ${range.join(' to ')}`);
  const amount = range && parseInteger(given, `the amount of ${type}`, ...range);
  const id = type === 'partition' ? type : [type, ...nodes].join('-');
  return { id, type, nodes, amount, description: describe(nodes, amount ?? 0) };
}

function isFaultType(type: unknown): type is FaultType {
  return typeof type === 'string' && faultTypes.includes(type);
}

function parseNodes(value: unknown, type: FaultType): readonly NodeId[] {
  const given: readonly unknown[] = Array.isArray(value) ? value : [];
  const nodes = [...new Set(given.filter((id) => typeof id === 'string'))];
  const expected = kinds[type].nodes;
  if (nodes.length === given.length && nodes.length === (expected ?? Math.max(1, nodes.length)))
    return type === 'cut-one-way' ? nodes : nodes.sort();
  if (expected === 0) throw new InvalidArgumentError(`${type} applies to all workers: omit the nodes`);
  const noun = type === 'slow-worker' ? 'worker' : 'node';
  const needed =
    expected === 1 ? `the id of one ${noun}` : `the ids of ${expected ?? 'one or more'} different nodes`;
  throw new InvalidArgumentError(`the nodes are not valid: ${type} needs ${needed}`);
}
