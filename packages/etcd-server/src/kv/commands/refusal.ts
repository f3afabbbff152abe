/** The reasons for which the store refuses a command. */
import { kvLimits } from '../limits.js';

/** Reason for refusing a command. */
export type RefusalCode = keyof typeof refusalReasons;

/** The explanation of each code. */
export const refusalReasons = {
  MALFORMED_COMMAND:
    'the server has created a command that it cannot decode, so nothing was written: report this bug',
  REQUEST_TOO_LARGE: `the command is too large: at most ${kvLimits.requestBytesMax} bytes are allowed`,
  KEY_EMPTY: 'a key is empty: it must have at least 1 byte',
  KEY_TOO_LARGE: `a key is too large: at most ${kvLimits.keyBytesMax} bytes are allowed`,
  TOO_MANY_OPERATIONS: `the transaction has too many compares or operations: at most ${kvLimits.operationsMax} are allowed in each list`,
  TOO_MANY_KEYS: `the transaction would scan too many keys: its ranges may contain at most ${kvLimits.scannedKeysMax} in total, and may repeat at most ${kvLimits.repeatedBytesMax} bytes, so use smaller ranges or read outside a transaction`,
  DUPLICATE_KEY:
    'the transaction puts a key twice, or puts and deletes it: each key may be changed only once',
  KEY_NOT_FOUND:
    'a put uses ignoreValue or ignoreLease, but the key does not exist: put it with a value first',
  LEASE_NOT_FOUND: 'the lease was never granted, or has been revoked: grant a new one',
  COMPACTED: 'the revision has been compacted: only later ones can be read',
  FUTURE_REVISION: 'the revision is in the future: use the current or an earlier one',
  LEASE_EXISTS: 'a lease with this id exists: use another id',
  NO_SPACE:
    'the quota is exceeded or the NOSPACE alarm is active: delete keys. "synod explain" shows any further step',
  CORRUPT: 'the CORRUPT alarm is active: remove the member whose state differs, and clear the alarm',
  METADATA_CHANGED: 'the metadata has changed since the command was created: create the command again',
};
