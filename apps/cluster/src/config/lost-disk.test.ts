import { expect, it } from 'vitest';
import { describeReplacement } from './lost-disk.js';

it('the commands keep the tokens, quote paths, and count replacements in the id', () => {
  const node = { id: 'n3-r1', directory: '/my data', join: 'http://a:1', tokenFile: 't', peerTokenFile: 'p' };
  expect(describeReplacement(node).match(/(?<=")synod [^"]+/g)).toEqual([
    "synod node --id n3-r2 --join http://a:1 --data '/my data/n3-r2' --peer-token-file p --token-file t",
    'synod member replace n3-r1 n3-r2 --endpoint http://a:1 --token-file t',
  ]);
});

it('the text explains what the operator must provide', () => {
  expect(describeReplacement({ id: 'n3', directory: 'n3', peerCert: 'n3.pem', cert: 'n3.pem' })).toMatch(
    /For URL, use .* issued for n3-r1\. Add --cacert/,
  );
});
