// VitePress's default theme, which leaves the pages of the API reference to the browser: they are plain HTML files.
import { withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme';

export default {
  extends: DefaultTheme,
  enhanceApp({ router }) {
    router.onBeforeRouteChange = (to) => {
      // A missing page of the reference starts VitePress at that address, and must not load it again.
      if (!to.startsWith(withBase('/api/')) || router.route.component === null) return true;
      location.assign(to);
      return false;
    };
  },
};
