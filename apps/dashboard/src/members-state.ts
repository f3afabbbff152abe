/** State of the members dialog: the current members, and the progress of the last change. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { changeMembers, type MemberChange, type MembersView, readMembers } from './member-requests.js';

/** Progress of a change, with a sentence for the user. */
interface Progress {
  readonly state: 'sent' | 'waiting' | 'ended' | 'failed';
  readonly text: string;
}

/** State of the dialog, and its operations. */
export interface MembersState {
  readonly view: MembersView | undefined;
  /** Why the members could not be read the last time. */
  readonly problem: string | undefined;
  readonly progress: Progress | undefined;
  /** Makes a change, unless the members have changed since `index`. */
  readonly change: (change: MemberChange, index: number) => Promise<void>;
  /** Stops waiting for a new voter to catch up, once the current request has finished. */
  readonly stopWaiting: () => void;
}

const pollMs = 1_000;

/** Polls the members while `isOpen` is true. A change continues when the dialog is closed. */
export function useMembers(isOpen: boolean): MembersState {
  const [view, setView] = useState<MembersView>();
  const [problem, setProblem] = useState<string>();
  const [progress, setProgress] = useState<Progress>();
  const isStopped = useRef(false);

  // Polling restarts after each step of a change, so that an older poll cannot overwrite the step's result.
  useEffect(() => {
    let isPolling = isOpen;
    async function poll(): Promise<void> {
      const result = isPolling ? await readMembers() : undefined;
      if (result === undefined || !isPolling) return;
      if (result.type === 'members') setView(result);
      setProblem(
        result.type === 'problem'
          ? `The members cannot be read (${result.code}). ${result.advice}`
          : undefined,
      );
      setTimeout(() => void poll(), pollMs);
    }
    void poll();
    return () => {
      isPolling = false;
    };
  }, [isOpen, progress]);

  async function change(request: MemberChange, index: number): Promise<void> {
    isStopped.current = false;
    setProgress({ state: 'sent', text: 'The change is in progress…' });
    const result = await changeMembers(request, index, (reason) => {
      setProgress({ state: 'waiting', text: `Waiting: ${reason}` });
      return !isStopped.current;
    });
    if (result === undefined) setProgress({ state: 'ended', text: 'Stopped. The voters have not changed.' });
    else if (result.type === 'problem') {
      const effect = result.effect === 'unknown' ? ' The change may have taken effect: check the list.' : '';
      setProgress({ state: 'failed', text: `${result.code}: ${result.message}${effect}` });
    } else {
      setView(result);
      setProgress({ state: 'ended', text: describeResult(request) });
    }
  }

  function stopWaiting(): void {
    isStopped.current = true;
    setProgress({ state: 'sent', text: 'Stopping…' });
  }

  return { view, problem, progress, change, stopWaiting };
}

function describeResult(change: MemberChange): string {
  switch (change.type) {
    case 'add':
      return `${change.id} was added as a learner.`;
    case 'promote':
      return `${change.id} is now a voter.`;
    case 'replace':
      return `${change.by} has replaced ${change.id}. Stop ${change.id} if it still runs.`;
    case 'remove':
      return `${change.id} was removed. Stop it if it still runs.`;
    case 'transfer':
      return `The leadership was transferred to ${change.id}.`;
  }
}
