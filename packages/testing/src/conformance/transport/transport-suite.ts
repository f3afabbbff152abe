/**
 * Conformance suite for transports over any network, as cases for any test runner. It uses a transport only through its
 * contract, which permits loss, duplication, reordering and delay.
 */
import { admissionCases } from './admission-cases.js';
import { connectionCases } from './connection-cases.js';
import { misuseCases } from './misuse-cases.js';
import { payloadCases } from './payload-cases.js';
import type { TransportCase, TransportUnderTest } from './transport-trial.js';

/**
 * Returns the test cases of the transport contract for one transport. Each case opens and closes its own cluster and is
 * independent of the others.
 *
 * @param transport - The transport under test.
 * @returns The cases, most fundamental first.
 *
 * @example In vitest.
 * ```ts
 * describe('the contract', () => {
 *   const pause = () => new Promise<void>((resolve) => setTimeout(resolve, 1));
 *   for (const { name, run } of transportCases({ openCluster, pause })) it(name, run);
 * });
 * ```
 */
export function transportCases(transport: TransportUnderTest): readonly TransportCase[] {
  return [
    ...admissionCases(transport),
    ...payloadCases(transport),
    ...connectionCases(transport),
    ...misuseCases(transport),
  ];
}
