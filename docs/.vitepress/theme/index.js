// VitePress's default theme, with a footer and a layout for the playground. It leaves the pages of the API reference to the
// browser: they are plain HTML files.
import { withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
// biome-ignore lint/correctness/useImportExtensions: the file is a Vue component.
import PlaygroundLayout from './playground-layout.vue';
// biome-ignore lint/correctness/useImportExtensions: the file is a Vue component.
import SiteLayout from './site-layout.vue';
// biome-ignore lint/correctness/useImportExtensions: the file is a style sheet.
import './home.css';
// biome-ignore lint/correctness/useImportExtensions: the file is a style sheet.
import './premises.css';

export default {
  extends: DefaultTheme,
  Layout: SiteLayout,
  enhanceApp({ app, router }) {
    app.component('PlaygroundLayout', PlaygroundLayout);
    router.onBeforeRouteChange = (to) => {
      // A missing page of the reference starts VitePress at that address, and must not load it again.
      if (!to.startsWith(withBase('/api/')) || router.route.component === null) return true;
      location.assign(to);
      return false;
    };
  },
};
