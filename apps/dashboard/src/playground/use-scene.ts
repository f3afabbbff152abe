/** Holds the scene of the playground, and keeps it in sync with the page's URL. */
import { useLayoutEffect, useState } from 'preact/hooks';
import { messageOf } from '../formatting.js';
import type { Step } from '../viewer/trace.js';
import { formatLink, openLink, type Scene } from './scene.js';

interface State {
  readonly scene: Scene;
  /** Links to the scenes before each change, oldest first. */
  readonly earlier: readonly string[];
  /** Why the last change was refused. */
  readonly problem?: string;
}

/** The scene and the functions that change it. */
export interface SceneControl extends State {
  readonly go: (step: Step | undefined) => void;
  /** Replaces the scene. If `next` throws, the scene stays and `problem` is set. */
  readonly change: (next: () => Scene) => void;
  readonly undo: () => void;
}

// Delay before the URL is updated, because browsers limit how often a page may change its URL.
const addressDelayMs = 300;

/** Returns the current scene. The initial scene is read from the page's URL. */
export function useScene(): SceneControl {
  const [state, setState] = useState(stateOfAddress);
  useLayoutEffect(() => {
    // A fragment without parameters, such as the anchor of a heading, must not discard the user's script.
    const open = () =>
      setState((current) => (location.hash.includes('?') ? stateOfAddress() : { ...current }));
    addEventListener('hashchange', open);
    return () => removeEventListener('hashchange', open);
  }, []);
  useLayoutEffect(() => {
    const { href } = location;
    const timer = setTimeout(() => {
      if (location.href === href && state.problem === undefined)
        history.replaceState(history.state, '', formatLink(state.scene));
    }, addressDelayMs);
    return () => clearTimeout(timer);
  }, [state]);
  const { scene, earlier } = state;
  return {
    go: (step) => step && setState({ earlier, scene: { ...scene, position: step.position } }),
    change: (next) => {
      try {
        setState({ scene: next(), earlier: [...earlier, formatLink(scene)] });
      } catch (error) {
        setState({ scene, earlier, problem: `This change is not possible: ${messageOf(error)}` });
      }
    },
    undo: () => setState({ scene: openLink(earlier.at(-1) ?? ''), earlier: earlier.slice(0, -1) }),
    ...state,
  };
}

function stateOfAddress(): State {
  try {
    return { scene: openLink(location.hash), earlier: [] };
  } catch (error) {
    return { scene: openLink(''), earlier: [], problem: `The link is not valid: ${messageOf(error)}` };
  }
}
