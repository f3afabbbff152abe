/** Describes the commands of the key-value store, for displays of the log. */

import { isUtf8 } from 'node:buffer';
import { shorten } from '@synod/core/toolkit';
import { formatAmount } from '@synod/telemetry/internal';
import { decodeCommand, type Operation, type Transaction } from '../kv/index.js';

/** Formats a key or a value. */
type Quote = (bytes: Uint8Array) => string;

/** Describes a command in a few words. Long keys and values are shortened, unless `isWhole`. */
export function describeCommand(data: Uint8Array, isWhole = false): string {
  try {
    const command = decodeCommand(data);
    switch (command.type) {
      case 'compact':
        return `compact at revision ${command.revision}`;
      case 'beginEpoch':
        return `begin an epoch at revision ${command.revision}`;
      case 'discardHistory':
        return 'discard the history';
      case 'setHistoryLimit':
        return Number.isFinite(command.bytes)
          ? `limit the history to ${command.bytes} bytes`
          : 'keep the whole history';
      case 'grantLease':
        return `grant lease ${command.lease.id.toString(16)} for ${command.lease.ttlSeconds} s`;
      case 'revokeLease':
        return `revoke lease ${command.id.toString(16)}`;
      case 'checkpointLeases':
        return `save the remaining time of ${formatAmount(command.checkpoints.length, 'lease')}`;
      case 'setAlarm':
        return `${command.active ? 'raise' : 'clear'} the alarm ${command.alarm.type}`;
      // Omits the metadata entries, because they contain password hashes.
      case 'setMetadata':
        return 'change the metadata';
      case 'transaction':
        return transactionSummary(command.transaction, isWhole ? quoteWhole : preview);
    }
  } catch {
    return `an invalid command of ${formatAmount(data.length, 'byte')}`;
  }
}

/** Describes both branches, because the log does not say which one ran. Omits a failure branch that only reads. */
function transactionSummary(
  { compares = [], success = [], failure = [] }: Transaction<Uint8Array>,
  quote: Quote,
): string {
  if (compares.length === 0) return branchSummary(success, quote);
  const condition = `${formatAmount(compares.length, 'condition')} ${compares.length === 1 ? 'is' : 'are'} true`;
  const onlyReads = failure.every(({ type }) => type === 'range');
  const otherwise = onlyReads ? '' : `, otherwise ${branchSummary(failure, quote)}`;
  return `${branchSummary(success, quote)} if ${condition}${otherwise}`;
}

/** Names the first write, or else the first read, and counts the other operations. */
function branchSummary(operations: readonly Operation<Uint8Array>[], quote: Quote): string {
  const named = operations.find(isWrite) ?? operations[0];
  if (named === undefined) return 'do nothing';
  const others =
    operations.length === 1 ? '' : ` and ${formatAmount(operations.length - 1, 'other operation')}`;
  return `${operationSummary(named, quote)}${others}`;
}

function isWrite({ type }: Operation<Uint8Array>): boolean {
  return type === 'put' || type === 'deleteRange';
}

function operationSummary(operation: Operation<Uint8Array>, quote: Quote): string {
  switch (operation.type) {
    case 'put':
      return `put ${quote(operation.key)} = ${operation.value === undefined ? '(unchanged)' : quote(operation.value)}`;
    case 'deleteRange': {
      const many = operation.rangeEnd !== undefined && operation.rangeEnd.length > 0;
      return many ? `delete a range from ${quote(operation.key)}` : `delete ${quote(operation.key)}`;
    }
    case 'range':
      return `read ${quote(operation.key)}`;
    case 'transaction':
      return 'nested transaction';
  }
}

function quoteWhole(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return isUtf8(buffer) ? JSON.stringify(buffer.toString()) : `base64 ${buffer.toString('base64')}`;
}

/** Returns the start of a key or value, for messages. */
export function preview(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (!isUtf8(buffer)) return `base64 ${buffer.toString('base64', 0, 24)}${bytes.length > 24 ? '…' : ''}`;
  // The value can be large. Its first 164 bytes hold more text than is shown.
  return JSON.stringify(shorten(buffer.toString('utf8', 0, 164), 41));
}
