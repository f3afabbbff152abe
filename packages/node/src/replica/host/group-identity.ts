/**
 * Identity of a group's log: the engine that wrote it, the lease duration and the settings of the state machine. The
 * identity is compared with the configuration at each start and recorded with the first save.
 */
import {
  type ConsensusEngine,
  type EngineKind,
  type EngineMessage,
  type EngineStatus,
  FingerprintBuilder,
  InvalidArgumentError,
  type LogIdentity,
  type RecoveredState,
  type StateMachine,
} from '@synod/core';
import { describeAsyncValue, describeValue } from '@synod/core/toolkit';
import { IdentityMismatchError } from '../errors.js';
import type { SharedSettings } from './host-payload.js';

/** Maximum number of settings of a state machine. */
const machineSettingsMax = 64;

/**
 * Maximum length of a settings string that is stored verbatim. A longer string is hashed, so that it fits into any
 * save.
 */
const settingsLengthMax = 200;

/**
 * Checks that the engine is of the kind that wrote the log.
 *
 * @param recorded - Identity in the storage; `undefined` for a new group, or for a log in an older format that has no
 * identity.
 * @param engine - Kind of the configured engine, if known.
 * @throws IdentityMismatchError when they differ.
 */
export function checkEngine(recorded: LogIdentity | undefined, engine: EngineKind | undefined): void {
  if (recorded === undefined || engine === undefined || recorded.engine === engine) return;
  throw new IdentityMismatchError('engine', recorded.engine, engine);
}

/**
 * Checks that the state machine has the settings with which the stored commands were applied. Settings can be corrected
 * until the first command is stored.
 *
 * @throws IdentityMismatchError when they differ.
 */
export function checkSettings(
  { identity, snapshot, entries }: RecoveredState,
  { settings = 'none' }: LogIdentity,
): void {
  if (identity?.settings === undefined || identity.settings === settings) return;
  if (snapshot === undefined && !entries.some(({ kind }) => kind === 'command')) return;
  throw new IdentityMismatchError('stateMachine.settings', identity.settings, settings);
}

/** Returns the identity that a group's storage must contain while an engine uses it. */
export function identityOf(
  engine: ConsensusEngine<EngineMessage>,
  tickMs: number,
  machine: StateMachine<unknown>,
): LogIdentity {
  const { leaseTerms } = engine.status();
  const settings = Object.entries(machine.settings ?? {})
    .map(([name, value]) => `${name}=${settingText(name, value)}`)
    .sort()
    .join(', ');
  return {
    engine: engine.kind,
    promisedMs: leaseTerms === undefined ? 0 : leaseTerms.electionTicks * tickMs,
    ...(settings === '' ? {} : { settings: shortened(settings, settingsLengthMax) }),
  };
}

/**
 * Returns the number of ticks that a restarted node must wait before it takes part in consensus. Before the restart,
 * the node may have granted a longer lease than its current settings allow. The engine itself waits only for the
 * current lease duration.
 */
export function ticksToWait(
  recorded: LogIdentity | undefined,
  { promisedMs }: LogIdentity,
  tickMs: number,
): number {
  if (recorded === undefined || recorded.promisedMs <= promisedMs) return 0;
  // One additional tick, because the first tick can come immediately.
  return Math.ceil(recorded.promisedMs / tickMs) + 1;
}

/** Returns the identity that the first save must add to the storage; `undefined` if it is already there. */
export function identityToRecord(
  recorded: LogIdentity | undefined,
  identity: LogIdentity,
): LogIdentity | undefined {
  const isRecorded = recorded?.engine === identity.engine && recorded.promisedMs === identity.promisedMs;
  return isRecorded && recorded.settings === identity.settings ? undefined : identity;
}

/** Longest digest that is sent to peers unchanged; a longer one is hashed. */
const digestLengthMax = 100;

/**
 * Returns a function that computes the state machine's digest as text. Errors and invalid results of later calls are
 * ignored, so that they cannot stop a replica.
 *
 * @throws InvalidArgumentError when the first call returns a value of a wrong type. An exception from that call is
 * ignored.
 */
export function digestOf(machine: StateMachine<unknown>): (() => string | undefined) | undefined {
  if (typeof machine.digest !== 'function') return undefined;
  checkFirstDigest(machine);
  return () => {
    try {
      const digest: unknown = machine.digest?.();
      if (isDigest(digest)) return shortened(String(digest), digestLengthMax);
      // If the digest is a promise, its rejection must be handled, or it would terminate the process.
      describeAsyncValue(digest);
    } catch {}
    return undefined;
  };
}

function checkFirstDigest(machine: StateMachine<unknown>): void {
  let digest: unknown;
  try {
    digest = machine.digest?.();
  } catch {
    return;
  }
  if (isDigest(digest)) return;
  const problem = describeAsyncValue(digest) ?? describeValue(digest);
  throw new InvalidArgumentError(
    `digest() of the state machine returned ${problem}: it must return a number, a bigint or a string synchronously`,
  );
}

function isDigest(value: unknown): value is number | bigint | string {
  return ['number', 'bigint', 'string'].includes(typeof value);
}

function shortened(text: string, lengthMax: number): string {
  const isShort = text.length > 0 && text.length <= lengthMax;
  return isShort ? text : new FingerprintBuilder().text(text).digest();
}

/**
 * Returns the settings that must be the same on all replicas of a group.
 *
 * @throws InvalidArgumentError when the state machine has too many settings.
 */
export function sharedSettings(
  { kind, leaseTerms }: EngineStatus,
  tickMs: number,
  machine: StateMachine<unknown>,
  sizes: SharedSettings,
): SharedSettings {
  const lease =
    leaseTerms === undefined
      ? 'off'
      : `${leaseTerms.electionTicks} ticks of ${tickMs} ms with a drift of ${leaseTerms.driftTicks}`;
  const ofMachine = Object.entries(machine.settings ?? {});
  if (ofMachine.length > machineSettingsMax) {
    throw new InvalidArgumentError(
      `the state machine has ${ofMachine.length} settings: at most ${machineSettingsMax} are compared`,
    );
  }
  const entries = ofMachine.map(([name, value]) => [`stateMachine.${name}`, settingText(name, value)]);
  return { engine: kind, lease, ...sizes, ...Object.fromEntries(entries) };
}

function settingText(name: string, value: unknown): string {
  if (['number', 'bigint', 'string', 'boolean'].includes(typeof value)) return String(value);
  throw new InvalidArgumentError(
    `setting ${name} of the state machine is ${describeValue(value)}: it must be a number or a string`,
  );
}
