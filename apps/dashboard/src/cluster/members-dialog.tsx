/** Dialog that lists the members. It can add, promote, replace and remove members, and transfer the leadership. */

import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Button } from '../components/button.js';
import { type Columns, DialogButton, ModalDialog, Table } from '../components/containers.js';
import { Refusal, Select, TextField } from '../components/fields.js';
import { formatAmount } from '../formatting.js';
import { storeOf } from '../gateway/cluster-view.js';
import type { ClusterDocument, MemberDocument, MembersDocument } from '../gateway/documents.js';
import { send } from '../gateway/gateway-requests.js';
import { usePolled } from '../gateway/polling.js';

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

/** Button that opens the dialog. A membership change in progress continues even if the user closes the dialog. */
export function MembersButton({ cluster }: { readonly cluster: ClusterDocument }) {
  return (
    <DialogButton label="Members…" title="Members">
      <PolledMembers {...useChange(cluster)} cluster={cluster} />
    </DialogButton>
  );
}

type MembersProperties = ChangeControl & { readonly cluster: ClusterDocument };

function PolledMembers(properties: MembersProperties) {
  const { body, problem } = usePolled<MembersDocument>('v1/members');
  // Both the poll and the last membership change return a member list. Show the newer list.
  const changed = properties.progress?.view;
  const view = changed !== undefined && changed.index > (body?.index ?? 0) ? changed : body;
  return (
    <>
      <Refusal problem={problem} />
      {view ? <Members {...properties} view={view} /> : <p class="empty">Waiting for the leader…</p>}
    </>
  );
}

function Members({
  view,
  cluster,
  progress,
  change,
  stopWaiting,
}: MembersProperties & Pick<Unconfirmed, 'view'>) {
  const [unconfirmed, setUnconfirmed] = useState<Unconfirmed>();
  const status = useRef<HTMLParagraphElement>(null);
  const isBusy = progress?.state === 'sent' || progress?.state === 'waiting';

  // If a change has removed the pressed button, the status line gets the focus.
  useLayoutEffect(() => {
    if (progress !== undefined && document.activeElement === document.body) status.current?.focus();
  }, [progress, view.index, view.leader]);

  function start(request: MemberChange, index = view.index): void {
    void change(request, index);
  }

  function choose(type: Action, id: string): void {
    if (type === 'remove' || type === 'replace') setUnconfirmed({ type, id, view });
    else start({ type, id });
  }

  return (
    <>
      <div class="members">
        <Table
          rows={view.members}
          columns={columnsOf(view, cluster, isBusy, choose)}
          keyOf={({ id }) => id}
        />
        {storeOf(cluster) === 'served' && <JoinHint />}
        <AddForm members={view.members} isBusy={isBusy} onAdd={start} />
      </div>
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

function columnsOf(
  { leader }: MembersDocument,
  { nodes }: ClusterDocument,
  isBusy: boolean,
  choose: (action: Action, id: string) => void,
): Columns<MemberDocument> {
  const roleOf = ({ id, role }: MemberDocument): Role => (id === leader ? 'leader' : role);
  const isDown = ({ id }: MemberDocument) => nodes.some((node) => node.id === id && !node.reachable);
  return {
    node: ({ id }) => <b>{id}</b>,
    role: (member) => (
      <>
        {roleOf(member)} {isDown(member) && <span class="badge tone-bad">unreachable</span>}
      </>
    ),
    'address for peers': ({ peerUrl }) => <code>{peerUrl ?? 'unknown'}</code>,
    'address for clients': ({ clientUrl }) => <code>{clientUrl ?? 'unknown'}</code>,
    actions: (member) =>
      actionsByRole[roleOf(member)].map((action) => (
        <Button
          key={action}
          class={action === 'remove' ? 'is-kill' : ''}
          aria-label={`${labels[action]} ${member.id}`}
          isDisabled={isBusy}
          onClick={() => choose(action, member.id)}
        >
          {labels[action]}
        </Button>
      )),
  };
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
  readonly isBusy: boolean;
  readonly onAdd: (change: MemberChange) => void;
}

function AddForm({ members, isBusy, onAdd }: AddFormProperties) {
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
      <Button type="submit" isDisabled={isBusy}>
        Add learner
      </Button>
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
        <p>
          {id} will be removed, and this learner gets its vote:{' '}
          <Select label="Learner" options={learners.map((learner) => learner.id)} state={[by, setBy]} />
        </p>
      )}
      <button type="submit" class="is-kill">
        {labels[type]} {id}
      </button>
    </form>
  );
}

/** Progress of a change, with a sentence for the user. */
interface Progress {
  readonly state: 'sent' | 'waiting' | 'ended' | 'failed';
  readonly text: string;
  /** The members after the change. */
  readonly view?: MembersDocument;
}

interface ChangeControl {
  readonly progress: Progress | undefined;
  /** Requests a change. Except for a transfer, it is refused if the members have changed since log index `index`. */
  readonly change: (change: MemberChange, index: number) => Promise<void>;
  /** Stops waiting for a new voter to catch up, once the current request has finished. */
  readonly stopWaiting: () => void;
}

function useChange(cluster: ClusterDocument): ChangeControl {
  const [progress, setProgress] = useState<Progress>();
  const isStopped = useRef(false);

  async function change(request: MemberChange, index: number): Promise<void> {
    isStopped.current = false;
    setProgress({ state: 'sent', text: 'The change is in progress…' });
    // Repeat the request while the change is incomplete (`waitsFor`), for example while a new voter catches up.
    let sent = await sendChange(request, index);
    while (sent.type === 'response' && sent.body.waitsFor !== undefined) {
      if (isStopped.current)
        return setProgress({ state: 'ended', text: 'Stopped. The voters have not changed.' });
      setProgress({ state: 'waiting', text: `Waiting: ${sent.body.waitsFor}` });
      sent = await sendChange(request, sent.body.index);
    }
    if (sent.type === 'problem') {
      const effect =
        sent.effect === 'unknown' && sent.code !== 'OUTCOME_UNKNOWN'
          ? ' The change may have taken effect, or may still do so.'
          : '';
      return setProgress({ state: 'failed', text: `${sent.code}: ${sent.message}${effect}` });
    }
    setProgress({ state: 'ended', text: describeResult(request, cluster), view: sent.body });
  }

  function stopWaiting(): void {
    isStopped.current = true;
    setProgress({ state: 'sent', text: 'Stopping…' });
  }

  return { progress, change, stopWaiting };
}

/** @param cluster - The cluster before the change. */
function describeResult(change: MemberChange, { nodes }: ClusterDocument): string {
  const isOfDemo = nodes.some(({ id, process }) => id === change.id && process !== undefined);
  const stopping = isOfDemo ? `The demo stops ${change.id}.` : `Stop ${change.id} if it still runs.`;
  switch (change.type) {
    case 'add':
      return `${change.id} was added as a learner.`;
    case 'promote':
      return `${change.id} is now a voter.`;
    case 'replace':
      return `${change.by} has replaced ${change.id}. ${stopping}`;
    case 'remove':
      return `${change.id} was removed. ${stopping}`;
    case 'transfer':
      return `The leadership was transferred to ${change.id}.`;
  }
}

/** A change of the member `id`. */
type MemberChange =
  | { readonly type: 'add'; readonly id: string; readonly peerUrl: string }
  | { readonly type: 'replace'; readonly id: string; readonly by: string }
  | { readonly type: 'promote' | 'remove' | 'transfer'; readonly id: string };

/** Sends a change. Except for a transfer, it is refused if the members have changed since the log index `ifIndex`. */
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
