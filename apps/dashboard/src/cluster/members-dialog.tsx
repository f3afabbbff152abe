/** Dialog that lists the members. It can add, promote, replace and remove members, and transfer the leadership. */

import { useEffect, useRef, useState } from 'preact/hooks';
import { ColumnNames, ModalDialog } from '../components/containers.js';
import { Refusal, TextField } from '../components/fields.js';
import { formatAmount } from '../formatting.js';
import { hasKeys } from '../gateway/cluster-view.js';
import type { ClusterDocument, MemberDocument, MembersDocument } from '../gateway/documents.js';
import { send } from '../gateway/gateway-requests.js';

type Role = MemberDocument['role'] | 'leader';
type Action = Exclude<MemberChange['type'], 'add'>;

/** A change that needs confirmation, with the members that the user saw when choosing it. */
interface Unconfirmed {
  readonly type: 'remove' | 'replace';
  readonly id: string;
  readonly view: MembersDocument;
}

const actionsByRole: Readonly<Record<Role, readonly Action[]>> = {
  leader: ['replace', 'remove'],
  voter: ['transfer', 'replace', 'remove'],
  learner: ['promote', 'remove'],
};
const labels = { transfer: 'Make leader', promote: 'Promote', replace: 'Replace', remove: 'Remove' } as const;

/** Button that opens the dialog. */
export function MembersButton({ cluster }: { readonly cluster: ClusterDocument }) {
  const [isOpen, setOpen] = useState(false);
  const state = useMembers(isOpen);
  return (
    <>
      <button type="button" class="dialog-button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        Members…
      </button>
      {isOpen && (
        <ModalDialog title="Members" closeLabel="Close" onClose={() => setOpen(false)}>
          <Refusal problem={state.problem} />
          {state.view === undefined ? (
            <p class="empty">Waiting for the leader…</p>
          ) : (
            <Members {...state} view={state.view} cluster={cluster} />
          )}
        </ModalDialog>
      )}
    </>
  );
}

interface MembersProperties extends MembersState {
  readonly view: MembersDocument;
  readonly cluster: ClusterDocument;
}

function Members({ view, cluster, progress, change, stopWaiting }: MembersProperties) {
  const [unconfirmed, setUnconfirmed] = useState<Unconfirmed>();
  const status = useRef<HTMLParagraphElement>(null);

  function start(request: MemberChange, index = view.index): void {
    void change(request, index);
    // Move the focus to the status line, because the pressed button will be disabled or removed. This is deferred so
    // that a confirmation dialog can close first.
    setTimeout(() => status.current?.focus());
  }

  function choose(type: Action, id: string): void {
    if (type === 'remove' || type === 'replace') setUnconfirmed({ type, id, view });
    else start({ type, id });
  }

  return (
    <>
      <fieldset class="members" disabled={progress?.state === 'sent' || progress?.state === 'waiting'}>
        <table>
          <ColumnNames names={['node', 'role', 'address for peers', 'address for clients', 'actions']} />
          <tbody>
            {view.members.map((member) => (
              <MemberRow
                key={member.id}
                member={member}
                role={member.id === view.leader ? 'leader' : member.role}
                isDown={cluster.nodes.some(({ id, reachable }) => id === member.id && !reachable)}
                onAction={(type) => choose(type, member.id)}
              />
            ))}
          </tbody>
        </table>
        {hasKeys(cluster) && <JoinHint />}
        <AddForm members={view.members} onAdd={start} />
      </fieldset>
      <p ref={status} role="status" tabIndex={-1} class={progress?.state === 'failed' ? 'refusal' : ''}>
        {progress?.text}{' '}
        {progress?.state === 'waiting' && (
          <button type="button" onClick={stopWaiting}>
            Stop waiting
          </button>
        )}
      </p>
      {unconfirmed !== undefined && (
        <ModalDialog
          title={`${labels[unconfirmed.type]} ${unconfirmed.id}?`}
          closeLabel="Cancel"
          onClose={() => setUnconfirmed(undefined)}
        >
          <Confirmation {...unconfirmed} onConfirm={(request) => start(request, unconfirmed.view.index)} />
        </ModalDialog>
      )}
    </>
  );
}

interface MemberRowProperties {
  readonly member: MemberDocument;
  readonly role: Role;
  readonly isDown: boolean;
  readonly onAction: (action: Action) => void;
}

function MemberRow({ member: { id, peerUrl, clientUrl }, role, isDown, onAction }: MemberRowProperties) {
  return (
    <tr data-member={id} data-role={role}>
      <th scope="row">{id}</th>
      <td>
        {role} {isDown && <span class="member-down">unreachable</span>}
      </td>
      <td>
        <code>{peerUrl ?? 'unknown'}</code>
      </td>
      <td>
        <code>{clientUrl ?? 'unknown'}</code>
      </td>
      <td>
        {actionsByRole[role].map((action) => (
          <button
            key={action}
            type="button"
            class={action === 'remove' ? 'is-kill' : ''}
            aria-label={`${labels[action]} ${id}`}
            onClick={() => onAction(action)}
          >
            {labels[action]}
          </button>
        ))}
      </td>
    </tr>
  );
}

function JoinHint() {
  return (
    <p class="facts">
      A new node adds itself as a learner when you start it with
      <br />
      <code>
        synod node --id ID --join {location.origin} --data DIR --listen HOST:PORT --client-listen HOST:PORT
      </code>
    </p>
  );
}

interface AddFormProperties {
  readonly members: readonly MemberDocument[];
  readonly onAdd: (change: MemberChange) => void;
}

function AddForm({ members, onAdd }: AddFormProperties) {
  const [id, setId] = useState('');
  const [peerUrl, setPeerUrl] = useState('');
  // Refuse the id of an existing member, because the request would change that member's address.
  const problem = members.some((member) => member.id === id)
    ? `${id} is already a member: use a new id.`
    : '';
  return (
    <form
      class="try"
      onSubmit={(event) => {
        event.preventDefault();
        onAdd({ type: 'add', id, peerUrl });
      }}
    >
      <TextField label="Node id" required validity={problem} state={[id, setId]} />
      <TextField
        label="Address for peers"
        required
        placeholder="ws://HOST:PORT"
        state={[peerUrl, setPeerUrl]}
      />
      <button type="submit">Add learner</button>
    </form>
  );
}

function Confirmation({
  type,
  id,
  view,
  onConfirm,
}: Unconfirmed & { readonly onConfirm: (change: MemberChange) => void }) {
  const learners = view.members.filter(({ role }) => role === 'learner');
  const [by, setBy] = useState(learners[0]?.id ?? '');
  if (type === 'replace' && learners.length === 0)
    return <p>There is no learner that could replace {id}. Add one first.</p>;
  const voters = view.members.filter((member) => member.role !== 'learner' && member.id !== id).length;
  const failures = Math.max(0, Math.floor((voters - 1) / 2));
  return (
    <form
      method="dialog"
      class="confirmation"
      onSubmit={() => onConfirm(type === 'remove' ? { type, id } : { type, id, by })}
    >
      {type === 'remove' ? (
        <p>
          The cluster will have {formatAmount(voters, 'voter')} and tolerate{' '}
          {formatAmount(failures, 'failure')}.
        </p>
      ) : (
        <label>
          {id} will be removed, and this learner gets its vote:{' '}
          <select value={by} onChange={(event) => setBy(event.currentTarget.value)}>
            {learners.map((learner) => (
              <option key={learner.id} value={learner.id}>
                {learner.id}
              </option>
            ))}
          </select>
        </label>
      )}
      <button type="submit" class="is-kill">
        {labels[type]} {id}
      </button>
    </form>
  );
}

// State of the members dialog: the current members, and the progress of the last change.

/** Progress of a change, with a sentence for the user. */
interface Progress {
  readonly state: 'sent' | 'waiting' | 'ended' | 'failed';
  readonly text: string;
}

/** State of the dialog, and its operations. */
interface MembersState {
  readonly view: MembersDocument | undefined;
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
function useMembers(isOpen: boolean): MembersState {
  const [view, setView] = useState<MembersDocument>();
  const [problem, setProblem] = useState<string>();
  const [progress, setProgress] = useState<Progress>();
  const isStopped = useRef(false);

  // Polling restarts after each step of a change, so that an older poll cannot overwrite the step's result.
  useEffect(() => {
    let isPolling = isOpen;
    async function poll(): Promise<void> {
      const result = isPolling ? await send<MembersDocument>('v1/members') : undefined;
      if (result === undefined || !isPolling) return;
      if (result.type === 'response') setView(result.body);
      setProblem(
        result.type === 'problem'
          ? `The members cannot be read (${result.code}): ${result.message}`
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
    // The request is repeated while a new voter catches up.
    let sent = await sendChange(request, index);
    while (sent.type === 'response' && sent.body.waitsFor !== undefined) {
      if (isStopped.current)
        return setProgress({ state: 'ended', text: 'Stopped. The voters have not changed.' });
      setProgress({ state: 'waiting', text: `Waiting: ${sent.body.waitsFor}` });
      sent = await sendChange(request, sent.body.index);
    }
    if (sent.type === 'problem') {
      const effect = sent.effect === 'unknown' ? ' The change may have taken effect: check the list.' : '';
      return setProgress({ state: 'failed', text: `${sent.code}: ${sent.message}${effect}` });
    }
    setView(sent.body);
    setProgress({ state: 'ended', text: describeResult(request) });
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

/** A change of the member `id`. */
type MemberChange =
  | { readonly type: 'add'; readonly id: string; readonly peerUrl: string }
  | { readonly type: 'replace'; readonly id: string; readonly by: string }
  | { readonly type: 'promote' | 'remove' | 'transfer'; readonly id: string };

/** The change is refused if the members have changed since the log index `ifIndex`. */
function sendChange(change: MemberChange, ifIndex: number): ReturnType<typeof send<MembersDocument>> {
  const id = encodeURIComponent(change.type === 'replace' ? change.by : change.id);
  const put = (fields: object) =>
    send<MembersDocument>(`v1/members/${id}`, {
      method: 'PUT',
      body: JSON.stringify({ ...fields, ifIndex }),
    });
  switch (change.type) {
    case 'add':
      return put({ urls: { peer: change.peerUrl } });
    case 'promote':
      return put({ role: 'voter' });
    case 'replace':
      return put({ replaces: change.id });
    case 'remove':
      return send(`v1/members/${id}?ifIndex=${ifIndex}`, { method: 'DELETE' });
    case 'transfer':
      return send(`v1/transfer-leadership?to=${id}`, { method: 'POST' });
  }
}
