/** Properties that the panels of the viewer share. */
import type { NodeId } from '@synod/core';
import type { ComponentChildren } from 'preact';
import type { Flight, Step, Trace } from './trace.js';

/** Ways to change a run at the current step. Only the playground has them. */
export interface Editor {
  isCut(a: NodeId, b: NodeId): boolean;
  toggleLink(a: NodeId, b: NodeId): void;
  changeMessage(type: 'drop' | 'delay', flight: Flight): void;
  nodeButtons(node: NodeId): ComponentChildren;
}

/** A trace, and the step that is shown. */
export interface View {
  readonly trace: Trace;
  readonly step: Step;
  /** Shows another step. Does nothing for `undefined`. */
  readonly go: (step: Step | undefined) => void;
  readonly editor?: Editor;
}
