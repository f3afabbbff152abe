import { machine } from 'synod';

export const visits1 = machine({
  initial: { pages: new Map<string, number>() },
  commands: {
    visit(state, page: string) {
      state.pages.set(page, (state.pages.get(page) ?? 0) + 1);
    },
  },
});
