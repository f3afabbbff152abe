import { machine } from 'synod';

export const visits1 = machine({
  initial: { pages: {} as Record<string, number> },
  commands: {
    visit(state, page: string) {
      state.pages[page] = (state.pages[page] ?? 0) + 1;
    },
  },
});
