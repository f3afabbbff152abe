import { machine } from 'synod';
import { visits1 } from './visits-1.ts';

export const visits2 = machine({
  version: 2,
  previous: visits1,
  initial: { pages: new Map<string, number>(), total: 0 },
  migrate: { total: ({ pages }) => [...pages.values()].reduce((sum, count) => sum + count, 0) },
  commands: {
    visit(state, page: string) {
      state.pages.set(page, (state.pages.get(page) ?? 0) + 1);
      state.total++;
    },
    reset: (state, page: string) => state.pages.delete(page),
  },
});
