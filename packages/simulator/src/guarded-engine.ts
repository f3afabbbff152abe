/**
 * Calls the engine under test and converts its errors to violations. Each engine method has its own wrapper, because a
 * closure for each call would be slow.
 */
import type { ConsensusEngine, Effects, EngineInput, EngineMessage, NodeId } from '@synod/core';
import { engineFailure } from './violation.js';

/** Passes an input to an engine. */
export function stepGuarded<Message extends EngineMessage>(
  node: NodeId,
  engine: ConsensusEngine<Message>,
  input: EngineInput<Message>,
): void {
  try {
    engine.step(input);
  } catch (error) {
    throw engineFailure(node, error);
  }
}

/** Takes the effects of an engine. */
export function takeEffectsGuarded<Message extends EngineMessage>(
  node: NodeId,
  engine: ConsensusEngine<Message>,
): Effects<Message> | undefined {
  try {
    return engine.takeEffects();
  } catch (error) {
    throw engineFailure(node, error);
  }
}
