/** Wraps an engine in order to observe its inputs and effects. */
import type { ConsensusEngine, EngineMessage } from './engine.js';

/**
 * Returns an engine that forwards all calls to `engine`, except for those that `overrides` replaces. Wrappers can be
 * nested in any order. `clone` returns a copy without the wrapper.
 *
 * @param engine - The engine to wrap.
 * @param overrides - Replacement methods. Each must call the method of `engine` that it replaces.
 */
export function wrapEngine<Message extends EngineMessage>(
  engine: ConsensusEngine<Message>,
  overrides: Partial<Pick<ConsensusEngine<Message>, 'step' | 'takeEffects'>>,
): ConsensusEngine<Message> {
  return {
    kind: engine.kind,
    id: engine.id,
    group: engine.group,
    step: overrides.step ?? engine.step.bind(engine),
    takeEffects: overrides.takeEffects ?? engine.takeEffects.bind(engine),
    status: engine.status.bind(engine),
    clone: engine.clone.bind(engine),
    fingerprint: engine.fingerprint.bind(engine),
    ...(engine.checkpoint && { checkpoint: engine.checkpoint.bind(engine) }),
    ...(engine.logBytes && { logBytes: engine.logBytes.bind(engine) }),
  };
}
