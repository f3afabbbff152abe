/** Observes the effects of engines without changing their behaviour. */
import type { ConsensusEngine, Effects, EngineMessage } from '@synod/core';

/**
 * Passes an engine's effects to a callback each time they are taken from the engine.
 *
 * @param engine - The engine. It is modified and returned.
 * @param onEffects - Called with the effects. Must not change them.
 */
export function observeEffects<Message extends EngineMessage>(
  engine: ConsensusEngine<Message>,
  onEffects: (effects: Effects<Message>) => void,
): ConsensusEngine<Message> {
  const take = engine.takeEffects.bind(engine);
  engine.takeEffects = () => {
    const effects = take();
    if (effects !== undefined) onEffects(effects);
    return effects;
  };
  return engine;
}
