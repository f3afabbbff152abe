/** A machine with rooms that only their members may see, for tests of views. */
import { CallRefusedError, machine } from '../../src/index.js';

interface Room {
  readonly members: Set<string>;
  secret: number;
}

export const rooms = machine({
  initial: {
    rooms: new Map<string, Room>([['a', { members: new Set(['ada', 'bob']), secret: 0 }]]),
    rows: [] as { text: string }[],
    other: 0,
  },
  commands: {
    /** Changes the secret and the members in one step. */
    change(state, { secret, add, remove }: { secret?: number; add?: string; remove?: string }) {
      const room = state.rooms.get('a');
      if (room === undefined) throw new CallRefusedError({ code: 'NO_ROOM', message: 'there is no room' });
      room.secret = secret ?? room.secret;
      if (add !== undefined) room.members.add(add);
      if (remove !== undefined) room.members.delete(remove);
    },
    invite(state, users: readonly string[]) {
      for (const user of users) state.rooms.get('a')?.members.add(user);
    },
    fill(state, { count, text }: { count: number; text: string }) {
      state.rows = Array.from({ length: count }, () => ({ text }));
    },
    touch: (state) => ++state.other,
  },
});

export type Rooms = typeof rooms.initial;

export const isMember = (state: Rooms, id: string, user: { readonly id: string }): boolean =>
  state.rooms.get(id)?.members.has(user.id) === true;

export const secretOf = (state: Rooms, id: string): number | undefined => state.rooms.get(id)?.secret;
