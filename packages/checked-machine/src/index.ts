/**
 * The wrapper through which a node, real or simulated, calls its state machine.
 *
 * This package is not published: `@synod/node` and `@synod/testing` bundle it. It cannot be a part of `@synod/node`,
 * which depends on packages whose tests use `@synod/testing`.
 *
 * @packageDocumentation
 */

export { CheckedStateMachine } from './checked-state-machine.js';
