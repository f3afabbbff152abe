/** What a stream must know about a socket of `node:tls` that wraps it, to close as a TCP socket would. */
import type { Duplex } from 'node:stream';

const alertType = 21;
const applicationDataType = 23;
const headerBytes = 5;
/** TLS 1.3 sends an alert as application data: two bytes, their true type, and a tag of 16 (RFC 8446 5.2). */
const encryptedAlertBytes = 19;

/**
 * Defines the stream's property `allowHalfOpen`, and calls `onWrapped` when a TLS socket wraps the stream. The only
 * sign of that is that the socket subscribes to the data, and then copies this property.
 */
export function detectTls(stream: Duplex, allowHalfOpen: boolean, onWrapped: () => void): void {
  let value = allowHalfOpen;
  Object.defineProperty(stream, 'allowHalfOpen', {
    enumerable: false,
    get() {
      // Node.js reads it after `end`, and with `false` would cut off a side that is still writing.
      if (stream.readableEnded) return true;
      if (stream.listenerCount('data') > 0) onWrapped();
      return value;
    },
    set(newValue: boolean) {
      value = newValue;
    },
  });
}

/** Whether a write of a TLS socket looks like an alert, which is its last record. So does a write of two bytes. */
export function isTlsAlert(bytes: Uint8Array): boolean {
  const [type, , , lengthHigh, lengthLow] = bytes;
  const isOneShortRecord = lengthHigh === 0 && lengthLow === bytes.length - headerBytes;
  if (!isOneShortRecord) return false;
  return type === alertType || (type === applicationDataType && lengthLow === encryptedAlertBytes);
}

/** Splits received bytes in two if their end looks like an alert of TLS 1.3. The first part may be empty. */
export function splitOffTlsAlert(bytes: Uint8Array): Uint8Array[] {
  const last = bytes.subarray(-(headerBytes + encryptedAlertBytes));
  return isTlsAlert(last) ? [bytes.subarray(0, -last.length), last] : [bytes];
}
