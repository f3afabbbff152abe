/** Reads and changes the members of the cluster through the gateway. Like all requests of the page, these never reject. */
import { type RequestProblem, send } from './gateway-requests.js';
import { count, type JsonRecord, records, text } from './untrusted.js';

/** One member. */
export interface MemberView {
  readonly id: string;
  readonly role: 'leader' | 'voter' | 'learner';
  readonly peerUrl: string | undefined;
  readonly clientUrl: string | undefined;
}

/** The members, as the leader knows them. */
export interface MembersView {
  readonly type: 'members';
  /** Log index of this membership. */
  readonly index: number;
  readonly members: readonly MemberView[];
}

/** A change of the member `id`. */
export type MemberChange =
  | { readonly type: 'add'; readonly id: string; readonly peerUrl: string }
  | { readonly type: 'replace'; readonly id: string; readonly by: string }
  | { readonly type: 'promote' | 'remove' | 'transfer'; readonly id: string };

const membersMax = 64;

/** Reads the members. */
export async function readMembers(): Promise<MembersView | RequestProblem> {
  const sent = await send('v1/members', { method: 'GET' });
  return sent.type === 'problem' ? sent : parseMembers(sent.body);
}

/**
 * Makes a change, and repeats the request while a new voter catches up.
 *
 * @param index - Log index of the membership that the user saw. The change is refused if the members have
 * changed since.
 * @param onWaiting - Called with the reason why the change is not complete yet. Returns whether to continue.
 * @returns The new members or a problem; `undefined` when `onWaiting` has ended the wait.
 */
export async function changeMembers(
  change: MemberChange,
  index: number,
  onWaiting: (reason: string) => boolean,
): Promise<MembersView | RequestProblem | undefined> {
  for (let ifIndex = index; ; ) {
    const sent = await sendChange(change, ifIndex);
    if (sent.type === 'problem') return sent;
    const view = parseMembers(sent.body);
    const waitsFor = text(sent.body, 'waitsFor');
    if (waitsFor === undefined) return view;
    if (!onWaiting(waitsFor)) return undefined;
    ifIndex = view.index;
  }
}

function sendChange(change: MemberChange, ifIndex: number): ReturnType<typeof send> {
  const id = encodeURIComponent(change.type === 'replace' ? change.by : change.id);
  const put = (fields: object) =>
    send(`v1/members/${id}`, { method: 'PUT', body: JSON.stringify({ ...fields, ifIndex }) });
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

function parseMembers(body: JsonRecord): MembersView {
  const members = records(body, 'members', membersMax).flatMap((member): readonly MemberView[] => {
    const id = text(member, 'id');
    if (id === undefined) return [];
    const role = id === body.leader ? 'leader' : member.role === 'voter' ? 'voter' : 'learner';
    return [{ id, role, peerUrl: text(member, 'peerUrl', 200), clientUrl: text(member, 'clientUrl', 200) }];
  });
  return { type: 'members', index: count(body, 'index') ?? 0, members };
}
