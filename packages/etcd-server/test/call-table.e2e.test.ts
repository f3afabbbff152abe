/** The control for the table of calls: the installed etcd. */
import {
  cleanUp,
  eventually,
  requireProgram,
  reserveAddress,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';
import { acceptedCallers, callTable } from './support/call-table.js';

afterAll(cleanUp);

/** Methods for which some versions of etcd, such as 3.4.23, check less than the table. */
const checkedLess =
  /^(Txn|Compact|Watch|Lease(Grant|KeepAlive|TimeToLive|Leases)|MemberList|Status|Alarm|MoveLeader|AuthStatus)$/;

it('etcd accepts the same callers as the table, or more where it has added checks later', async (test) => {
  requireProgram(test, 'etcd', 'etcd-server');
  const url = `http://${await reserveAddress()}`;
  const peerUrl = `http://${await reserveAddress()}`;
  new Subprocess([
    'etcd',
    `--data-dir=${await temporaryDirectory('etcd')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    '--bcrypt-cost=4',
  ]);
  await eventually(async () => expect((await fetch(`${url}/health`)).status).toBe(200));
  const accepted = await acceptedCallers(url, 'gRPC');
  for (const [row, [method, , callers]] of callTable.entries()) {
    // etcd refuses a login that carries an invalid token.
    const expected = callers.replace('forged ', '').split(' ');
    expect
      .soft(accepted[row]?.split(' ') ?? expected, `${method} in row ${row}`)
      .toEqual(
        checkedLess.test(method) || method === 'Authenticate' ? expect.arrayContaining(expected) : expected,
      );
  }
});
