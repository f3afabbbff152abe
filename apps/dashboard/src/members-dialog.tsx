/** Dialog that lists the members. It can add, promote, replace and remove members, and transfer the leadership. */
import { useRef, useState } from 'preact/hooks';
import type { NodeView } from './cluster-view.js';
import { formatAmount } from './formatting.js';
import type { MemberChange, MembersView, MemberView } from './member-requests.js';
import { type MembersState, useMembers } from './members-state.js';
import { ModalDialog } from './modal-dialog.js';

type Action = Exclude<MemberChange['type'], 'add'>;

/** A change that needs confirmation, with the members that the user saw when choosing it. */
interface Unconfirmed {
  readonly type: 'remove' | 'replace';
  readonly id: string;
  readonly view: MembersView;
}

const actionsByRole: Readonly<Record<MemberView['role'], readonly Action[]>> = {
  leader: ['replace', 'remove'],
  voter: ['transfer', 'replace', 'remove'],
  learner: ['promote', 'remove'],
};
const labels = { transfer: 'Make leader', promote: 'Promote', replace: 'Replace', remove: 'Remove' } as const;

/** Button that opens the dialog. */
export function MembersButton({ nodes }: { readonly nodes: readonly NodeView[] }) {
  const [isOpen, setOpen] = useState(false);
  const state = useMembers(isOpen);
  return (
    <>
      <button type="button" class="dialog-button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        Members…
      </button>
      {isOpen && (
        <ModalDialog title="Members" closeLabel="Close" onClose={() => setOpen(false)}>
          {state.problem !== undefined && (
            <p class="refusal" role="alert">
              {state.problem}
            </p>
          )}
          {state.view === undefined ? (
            <p class="empty">Waiting for the leader…</p>
          ) : (
            <Members {...state} view={state.view} nodes={nodes} />
          )}
        </ModalDialog>
      )}
    </>
  );
}

interface MembersProperties extends MembersState {
  readonly view: MembersView;
  readonly nodes: readonly NodeView[];
}

function Members({ view, nodes, progress, change, stopWaiting }: MembersProperties) {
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
          <thead>
            <tr>
              {['node', 'role', 'address for peers', 'address for clients', 'actions'].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {view.members.map((member) => (
              <MemberRow
                key={member.id}
                member={member}
                isDown={nodes.some(({ id, reachable }) => id === member.id && !reachable)}
                onAction={(type) => choose(type, member.id)}
              />
            ))}
          </tbody>
        </table>
        <JoinHint />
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
  readonly member: MemberView;
  readonly isDown: boolean;
  readonly onAction: (action: Action) => void;
}

function MemberRow({ member: { id, role, peerUrl, clientUrl }, isDown, onAction }: MemberRowProperties) {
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
  readonly members: readonly MemberView[];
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
      <label>
        <span>Node id</span>
        <input
          required
          ref={(input) => input?.setCustomValidity(problem)}
          value={id}
          onInput={(event) => setId(event.currentTarget.value)}
          spellcheck={false}
        />
      </label>
      <label>
        <span>Address for peers</span>
        <input
          required
          placeholder="ws://HOST:PORT"
          value={peerUrl}
          onInput={(event) => setPeerUrl(event.currentTarget.value)}
          spellcheck={false}
        />
      </label>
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
    return (
      <>
        <p>There is no learner that could replace {id}.</p>
        <JoinHint />
      </>
    );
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
          The cluster will have {formatAmount(voters, 'voter', 'voters')} and tolerate{' '}
          {formatAmount(failures, 'failure', 'failures')}.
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
