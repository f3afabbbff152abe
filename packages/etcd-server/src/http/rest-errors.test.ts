import { InvalidArgumentError } from '@synod/core';
import { OutcomeUnknownError } from '@synod/node';
import { describe, expect, it } from 'vitest';
import { errorDocument, readErrorDocument, restErrorOf } from './rest-errors.js';

describe('errors over REST', () => {
  it('an error can be converted to a document and back', () => {
    const error = restErrorOf(new OutcomeUnknownError('the request timed out'));
    const read = readErrorDocument(error.status, JSON.stringify(errorDocument(error)));
    expect(read).toMatchObject({
      status: 504,
      code: 'OUTCOME_UNKNOWN',
      effect: 'unknown',
      message: error.message,
    });
  });

  it('an error document without an effect has the effect unknown', () => {
    const read = readErrorDocument(500, '{"error":{"code":"X","message":"y"}}');
    expect(read?.effect).toBe('unknown');
  });

  it.each(['', 'oops', '[]', 'null', '{"error":null}', '{"error":{"code":1}}'])(
    '%j is not an error document',
    (text) => {
      expect(readErrorDocument(500, text)).toBeUndefined();
    },
  );

  it('an unexpected error has status 500 and an unknown effect', () => {
    expect(restErrorOf(new TypeError('x is undefined'))).toMatchObject({
      status: 500,
      code: 'INTERNAL',
      effect: 'unknown',
    });
    expect(restErrorOf(new InvalidArgumentError('no'))).toMatchObject({ status: 400, effect: 'none' });
  });
});
