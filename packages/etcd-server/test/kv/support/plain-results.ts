/** Converts results of the store to the form of the model. */
import type { KeyValue, KvResult, OperationResponse } from '../../../src/kv/index.js';
import { type ModelResult, text } from './model.js';

export function plain(result: KvResult): ModelResult {
  if (result.type === 'done') return result;
  if (result.type === 'refused') return { type: 'refused', code: result.code };
  const { type, succeeded, revision, responses } = result;
  return { type, succeeded, revision, responses: responses.map(plainResponse) };
}

function plainResponse(response: OperationResponse): unknown {
  switch (response.type) {
    case 'put':
      return { ...response, prevKv: response.prevKv === undefined ? undefined : plainKey(response.prevKv) };
    case 'deleteRange':
      return { ...response, prevKvs: response.prevKvs.map(plainKey) };
    case 'range':
      return { ...response, kvs: response.kvs.map(plainKey) };
    case 'transaction':
      return { ...response, responses: response.responses.map(plainResponse) };
  }
}

export function plainKey({ key, value, createRevision, modRevision, version, lease }: KeyValue): unknown {
  return { key: text(key), value: text(value), createRevision, modRevision, version, lease };
}
