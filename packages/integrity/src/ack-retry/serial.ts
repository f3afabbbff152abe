/**
 * Serial number arithmetic (RFC 1982 with SERIAL_BITS 32). In memory, sequence and transmission numbers only grow. The
 * wire carries their low 32 bits, and the reader restores the full number by comparing these bits with a nearby number
 * that it already knows.
 */

/**
 * Returns the low 32 bits of a number.
 *
 * @param number - An integer from 0 to 2^53 - 1.
 */
export function toSerial(number: number): number {
  return number >>> 0;
}

/**
 * Returns the full number for a serial number: the one nearest to `near` that has these low 32 bits.
 *
 * @param serial - The received 32 bits.
 * @param near - A known number that is less than 2^31 away from the result.
 * @returns A number from `near` - 2^31 to `near` + 2^31 - 1; negative when the serial number is invalid.
 */
export function fromSerial(serial: number, near: number): number {
  return near + ((serial - toSerial(near)) | 0);
}
