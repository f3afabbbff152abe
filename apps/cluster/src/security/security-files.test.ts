import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { followFiles, renewalMs } from '@synod/node/internal';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readTlsFiles, readTokens } from './security-files.js';

// So that a check ends before the next fake timer fires.
beforeEach(() => {
  const stat = vi
    .spyOn(fs.promises, 'stat')
    .mockImplementation(async (file) => fs.statSync(file, { bigint: true }));
  return () => stat.mockRestore();
});

let folder: string;
beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-files-'));
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
});
afterEach(() => {
  vi.useRealTimers();
  fs.rmSync(folder, { recursive: true });
});

describe('files of a certificate', () => {
  it('are taken when they changed; what cannot be used is told and tried again until it can', async () => {
    const authority = createAuthority({ name: 'test', days: 1 });
    const files = { cert: path.join(folder, 'a.pem'), key: path.join(folder, 'a.key') };
    const write = (pair: { cert: string; key: string }): void => {
      fs.writeFileSync(files.cert, pair.cert);
      fs.writeFileSync(files.key, pair.key);
    };
    const issue = () => issueCertificate(authority, { dnsNames: ['a'], days: 1 });
    write(issue());
    const taken: string[] = [];
    const refused: string[] = [];
    let fits = true;
    const take = ({ cert }: { cert: Buffer }): void => {
      if (!fits) throw new Error('the key does not fit');
      taken.push(cert.toString());
    };
    const read = () => readTlsFiles(files, ['--cert', '--key', '--ca']) ?? expect.unreachable();
    const stop = followFiles(
      read().source ?? expect.unreachable(),
      () => take(read()),
      (reason) => refused.push(reason),
    );
    await vi.advanceTimersByTimeAsync(3 * renewalMs);
    expect([taken, refused]).toEqual([[], []]);
    const next = issue();
    write({ ...next, cert: `${next.cert}\n` });
    fits = false;
    await vi.advanceTimersByTimeAsync(2 * renewalMs);
    expect([taken, refused]).toEqual([[], ['the key does not fit', 'the key does not fit']]);
    fits = true;
    await vi.advanceTimersByTimeAsync(2 * renewalMs);
    expect(taken).toEqual([`${next.cert}\n`]);
    fs.rmSync(files.key);
    await vi.advanceTimersByTimeAsync(renewalMs);
    expect(refused.at(-1)).toContain('--key cannot be read');
    stop();
    await vi.advanceTimersByTimeAsync(5 * renewalMs);
    expect(refused).toHaveLength(3);
  });

  it('are taken if they changed after they were read, but before they were followed', async () => {
    const files = { cert: path.join(folder, 'a.pem'), key: path.join(folder, 'a.key') };
    for (const file of Object.values(files)) fs.writeFileSync(file, 'old');
    const source = readTlsFiles(files, ['--cert', '--key'])?.source ?? expect.unreachable();
    fs.writeFileSync(files.cert, 'renewed');
    const renew = vi.fn();
    const stop = followFiles(source, renew, () => {});
    await vi.advanceTimersByTimeAsync(2 * renewalMs);
    stop();
    expect(renew).toHaveBeenCalledOnce();
  });
});

it.each(['#the-retired-token', '  #the-retired-token', '#'.repeat(16)])(
  'a token file with the line "%s" is refused',
  (line) => {
    const file = path.join(folder, 'tokens');
    fs.writeFileSync(file, 'a-token-with-#-inside\n');
    expect(readTokens(file, '--token-file')).toEqual(['a-token-with-#-inside']);
    fs.appendFileSync(file, line);
    expect(() => readTokens(file, '--token-file')).toThrow('no line that starts with #');
  },
);

describe('a token file', () => {
  const tokens = ['the-first-secret-token', 'the-second-secret-token'];
  const read = (content: string | Uint8Array) => {
    const file = path.join(folder, 'tokens');
    fs.writeFileSync(file, content);
    return readTokens(file, '--token-file');
  };

  it.each(['\n', '\r\n', '\r'])('may have a byte order mark, and the line end %j', (end) => {
    expect(read(`\ufeff${tokens.join(end)}${end}`)).toEqual(tokens);
  });

  it.each([
    ['is encoded in UTF-16: save it as UTF-8', Buffer.from(`\ufeff${tokens[0]}`, 'utf16le')],
    ['is encoded in UTF-16: save it as UTF-8', Buffer.from(`\ufeff${tokens[0]}`, 'utf16le').swap16()],
    ['line 1 has a zero byte, as in UTF-16', Buffer.from(`${tokens[0]}`, 'utf16le')],
    ['line 3 is too short', `${tokens[0]}\n\nsecret`],
    ['line 1 is too long', 'secret'.repeat(200)],
    ['line 1 contains a space', tokens.join('\u00a0')],
    ['line 2 contains a character that is not printable ASCII', `${tokens.join('\r')}\u200b`],
    ['all lines are empty', ' \n'],
  ])('is refused without being quoted: %s', (cause, content) => {
    expect(() => read(content)).toThrow(cause);
    expect(() => read(content)).toThrow(/^--token-file names (?!.*secret)/);
  });
});
