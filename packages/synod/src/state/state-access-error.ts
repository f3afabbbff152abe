/** The error for an invalid access to the state. */
import { SynodError } from '@synod/core';

/** The state was changed by a query, or used after its handler had returned. Code `STATE_ACCESS`. */
export class StateAccessError extends SynodError {
  /** @param message - What was attempted, and what to do instead. */
  constructor(message: string) {
    super({ code: 'STATE_ACCESS', message });
  }
}
