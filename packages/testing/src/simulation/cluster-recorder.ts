/** Recordings of simulated clusters, in the format that real nodes write and `synod replay` reads. */
import type { ConsensusEngine, EngineMessage, MessageCodec, NodeId } from '@synod/core';
import { EngineRecorder, type RecorderOptions } from '@synod/core/recording';

/**
 * Records the engines of all nodes, across their restarts.
 *
 * @internal
 */
export class ClusterRecorder {
  readonly #shared;
  readonly #running = new Map<NodeId, { readonly run: number; end(reason: string): void }>();

  /** @param shared - The options of every engine's recorder. */
  constructor(shared: Omit<RecorderOptions<EngineMessage>, 'codec' | 'run'>) {
    this.#shared = shared;
  }

  /** Records the engine of a node that starts, and returns the engine to use in its place. */
  watch<Message extends EngineMessage>(engine: ConsensusEngine<Message>, codec: MessageCodec<Message>) {
    const earlier = this.#running.get(engine.id);
    earlier?.end('the node was restarted');
    const run = (earlier?.run ?? 0) + 1;
    const recorder = new EngineRecorder(engine, { ...this.#shared, codec, run });
    this.#running.set(engine.id, { run, end: (reason) => recorder.end(reason) });
    return recorder.engine;
  }

  /** Ends all recordings. */
  end(): void {
    for (const recorder of this.#running.values()) recorder.end('the simulation finished');
  }
}
