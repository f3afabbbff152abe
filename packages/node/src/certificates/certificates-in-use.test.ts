import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type CertificateEvent, CertificatesInUse, renewalMs } from './certificates-in-use.js';

const dayMs = 86_400_000;
const authority = createAuthority({ name: 'test', days: 3650 });
const told: CertificateEvent[] = [];

let expiry: CertificatesInUse;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
  told.length = 0;
  expiry = new CertificatesInUse((event) => told.push(event));
});

afterEach(() => {
  expiry.close();
  vi.useRealTimers();
});

const lasting = (days: number) => Buffer.from(issueCertificate(authority, { dnsNames: ['n1'], days }).cert);

/** Advances the time by some days, with a check of the certificates on each. */
function pass(days: number): void {
  for (let day = 0; day < days; day++) {
    vi.setSystemTime(Date.now() + dayMs);
    vi.advanceTimersByTime(60_000);
  }
}

describe('the expiry of a certificate', () => {
  it('is told 30, 7 and 1 days ahead and when it has come, each time once', () => {
    expiry.follow('port for clients', { cert: lasting(90) });
    pass(59);
    expect(told).toEqual([]);
    expect(expiry.problems()).toEqual([]);
    pass(40);
    expect(told.map((event) => /within \d+ days?|expired/.exec(Reflect.get(event, 'message'))?.[0])).toEqual([
      'within 30 days',
      'within 7 days',
      'within 1 day',
      'expired',
    ]);
    expect(expiry.problems()).toMatchObject([{ code: 'CERTIFICATE_EXPIRED' }]);
  });

  it.each([
    [{ insecureSkipVerify: true }, 0],
    [{ insecureSkipVerify: true, mutual: true }, 2],
  ])('is reported only if certificates are verified: %j', (settings, problems) => {
    const cert = lasting(1);
    expiry.follow('connections between nodes', { cert, ca: cert, ...settings });
    pass(2);
    expect(expiry.problems()).toHaveLength(problems);
  });

  it('of the next one counts after a renewal', () => {
    expiry.follow('port for clients', { cert: lasting(90) });
    pass(70);
    expect(told).toHaveLength(1);
    expiry.follow('port for clients', { cert: lasting(90) });
    expect(expiry.problems()).toEqual([]);
    pass(50);
    expect(told).toHaveLength(1);
  });

  it('is not told all the time of certificates that are made for a few days', () => {
    expiry.follow('port for clients', { cert: lasting(3) });
    expect(told).toEqual([]);
    pass(4);
    expect(told.map(({ type }) => type)).toEqual(['certificateExpires', 'certificateExpired']);
  });

  it('is that of the old authority, as long as it has signed the certificate in use', () => {
    const old = createAuthority({ name: 'test', days: 40 });
    const { cert } = issueCertificate(old, { dnsNames: ['n1'], days: 90 });
    expiry.follow('port for clients', { cert, ca: [old.cert, authority.cert] });
    pass(11);
    expect(expiry.problems()).toMatchObject([{ message: expect.stringContaining('change the authority') }]);
  });

  it('is that of the first in a chain, and of the last authority that is trusted', () => {
    const chain = Buffer.concat([lasting(90), lasting(20)]);
    expiry.follow('port for clients', { cert: chain, ca: chain });
    const [own, trusted] = expiry.certificates().map(({ expiresAtMs }) => (expiresAtMs - Date.now()) / dayMs);
    expect([Math.round(own ?? 0), Math.round(trusted ?? 0)]).toEqual([20, 90]);
  });
});

it('keeps the authority if its renewed file is truncated', async () => {
  const cert = lasting(90);
  const read = () => ({ cert, ca: authority.cert.slice(0, 200) });
  const source = { files: [], versions: 'outdated', read };
  const take = vi.fn();
  expiry.follow('port for clients', { cert, ca: authority.cert, source }, take);
  await vi.advanceTimersByTimeAsync(renewalMs);
  expect(told).toMatchObject([{ type: 'certificateRefused' }]);
  expect(take).not.toHaveBeenCalled();
});
