import { machine } from 'synod';

export const locks = machine({
  initial: { held: new Map<string, { owner: string; token: number }>() },
  timers: {
    expire: (state, name: string) => void state.held.delete(name),
  },
  commands: {
    acquire(state, { name, owner, ttlMs }: { name: string; owner: string; ttlMs: number }, { index, after }) {
      const lock = state.held.get(name) ?? { owner, token: index };
      state.held.set(name, lock);
      if (lock.owner === owner) after(ttlMs, 'expire', name);
      return { granted: lock.owner === owner, ...lock };
    },
    release(state, { name, token }: { name: string; token: number }, { cancel }) {
      if (state.held.get(name)?.token !== token) return false;
      cancel('expire', name);
      return state.held.delete(name);
    },
  },
});
