/** The time-travel viewer: shows a trace at one step, and moves forwards and backwards through it. */
import { useMemo, useState } from 'preact/hooks';
import { ClusterMap } from './cluster-map.js';
import { isHeartbeatStep } from './describe-step.js';
import { NodeRows } from './node-rows.js';
import { SequenceDiagram } from './sequence-diagram.js';
import { StepControls } from './step-controls.js';
import { StepPanel } from './step-panel.js';
import type { View } from './view.js';

/** The viewer. Its parent holds the current step. */
export function Viewer(view: View) {
  const { trace } = view;
  const [showsHeartbeats, setShowsHeartbeats] = useState(false);
  const [chosenNode, setChosenNode] = useState('');
  const shown = useMemo(() => {
    const steps = trace.byNode.get(chosenNode) ?? trace.steps;
    return showsHeartbeats ? steps : steps.filter((step) => !isHeartbeatStep(step));
  }, [trace, chosenNode, showsHeartbeats]);
  return (
    <div class="viewer">
      <StepControls {...view} shown={shown} />
      <StepPanel {...view} />
      <ClusterMap {...view} />
      <NodeRows {...view} />
      <section class="panel is-sequence" aria-label="Steps">
        <div class="toolbar">
          <h2>Steps</h2>
          <select
            aria-label="Steps of"
            value={trace.byNode.has(chosenNode) ? chosenNode : ''}
            onChange={(event) => setChosenNode(event.currentTarget.value)}
          >
            <option value="">all nodes</option>
            {[...trace.byNode.keys()].map((node) => (
              <option key={node}>{node}</option>
            ))}
          </select>
          <label>
            <input
              type="checkbox"
              checked={showsHeartbeats}
              onChange={() => setShowsHeartbeats(!showsHeartbeats)}
            />
            heartbeats
          </label>
        </div>
        <SequenceDiagram {...view} shown={shown} />
      </section>
    </div>
  );
}
