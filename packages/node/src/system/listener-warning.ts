/** Reports the error of an event listener, which has no caller that could receive it. */
import { inspect } from 'node:util';
import type { NodeId } from '@synod/core';

/** Emits a warning about an event listener that has thrown. */
export function warnOfListener(id: NodeId, error: unknown): void {
  process.emitWarning(`an event listener of ${id} threw; its later errors are not reported`, {
    type: 'SynodWarning',
    code: 'LISTENER_FAILED',
    detail: inspect(error),
  });
}
