/**
 * Ties the durable state of a node to its founding members and its quorum rule. A phase-1 quorum of one rule need not
 * intersect a phase-2 quorum of another, so a restart with another rule could lose a chosen value. The durable record
 * therefore ends with a fingerprint of each. Majorities, the default, have none.
 */

import {
  type ByteReader,
  type ByteWriter,
  type Fingerprint,
  FingerprintBuilder,
  InvalidArgumentError,
  type NodeId,
} from '@synod/core';
import { readFingerprint } from '@synod/engine-parts';
import type { QuorumRule } from './quorum-system.js';

/** The part of a durable record that identifies the founding members and the quorum rule. */
export interface SavedRule {
  /** Fingerprint of the founding members. If it is absent, the node adopts those of its options. */
  readonly foundersFingerprint?: Fingerprint | undefined;
  /** Fingerprint of the option `quorums` with which the record was saved; absent for majorities. */
  readonly ruleFingerprint?: Fingerprint | undefined;
}

/** Returns the fingerprint of a valid rule. It does not depend on the order of fields, weights, rows or nodes. */
export function fingerprintOfRule(rule: QuorumRule = { type: 'majority' }): Fingerprint | undefined {
  const digestOf = (value: unknown) => new FingerprintBuilder().plain(value).digest();
  switch (rule.type) {
    case 'majority':
      return undefined;
    case 'sizes':
      return digestOf({ phase1: rule.phase1, phase2: rule.phase2, weights: {} });
    case 'weighted': {
      // A voter that is not listed has weight 1.
      const weights = Object.fromEntries(Object.entries(rule.weights).filter(([, weight]) => weight !== 1));
      return digestOf({ phase1: rule.phase1, phase2: rule.phase2, weights });
    }
    case 'grid':
      return digestOf(rule.rows.map((row) => digestOf([...row].sort())).sort());
  }
}

/**
 * Checks that a node restarts with the rule of its record.
 *
 * @param saved - The recovered record.
 * @param rule - The option `quorums`. It must be a valid rule.
 * @throws InvalidArgumentError when the record was saved with another rule.
 */
export function demandSavedRule(id: NodeId, saved: SavedRule, rule: QuorumRule | undefined): void {
  if (saved.ruleFingerprint === fingerprintOfRule(rule)) return;
  const given = rule === undefined ? 'not set' : JSON.stringify(rule);
  const previous = saved.ruleFingerprint === undefined ? 'majorities, the default' : 'another rule';
  throw new InvalidArgumentError(
    `quorums is ${given}, but ${id} has saved its state with ${previous}: start it with its previous quorums. ` +
      'The rule can never change, because chosen values could be lost',
  );
}

/** Writes the last fields of a record. */
export function writeSavedRule(writer: ByteWriter, saved: SavedRule): void {
  writer.string(saved.ruleFingerprint ?? '');
  writer.string(saved.foundersFingerprint ?? '');
}

/** Reads the last fields of a record. The first format has no founders, and ends before the rule if there is none. */
export function readSavedRule(reader: ByteReader, isFirstFormat: boolean): SavedRule {
  if (isFirstFormat && reader.remaining === 0) return {};
  const ruleFingerprint = readFingerprint(reader, 'a quorum rule');
  const foundersFingerprint = isFirstFormat ? undefined : readFingerprint(reader, 'the founding members');
  return { ...(ruleFingerprint && { ruleFingerprint }), ...(foundersFingerprint && { foundersFingerprint }) };
}
