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
  readonly change: (next: (scene: Scene) => Scene) => void;
  readonly undo: () => void;
}

// Delay before the URL is updated, because browsers limit how often a page may change its URL.
const addressDelayMs = 300;

/** Returns the current scene. The initial scene is read from the page's URL. */
export function useScene(): SceneControl {
  const [state, setState] = useState(stateOfAddress);
  useLayoutEffect(() => {
    const open = () => setState(stateOfAddress());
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
    go: (step) => setState({ earlier, scene: { ...scene, position: step?.position ?? scene.position } }),
    change: (next) => {
      try {
        setState({ scene: next(scene), earlier: [...earlier, formatLink(scene)] });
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
