<!--
  VitePress's layout, with a footer on every page. Its own footer is hidden beside a sidebar, and ignores the site's base.
  It also scrolls the sidebar to the current page, and reports a part of the site that could not be loaded.
-->
<script setup>
// biome-ignore-all lint/correctness/useHookAtTopLevel: this is a component of Vue, not of React.
// biome-ignore-all lint/correctness/noUnusedVariables: the template uses them.
import { useData, useRoute, withBase } from 'vitepress';
import DefaultTheme, { useSidebar } from 'vitepress/theme';
import { onMounted, ref, watch } from 'vue';

const { Layout } = DefaultTheme;
const { theme } = useData();
const { hasSidebar } = useSidebar();
const footer = theme.value.siteFooter.replaceAll(' href="/', ` href="${withBase('/')}`);
const route = useRoute();
const hasFailedToLoad = ref(false);

onMounted(() => {
  // Vite sends this event when a dynamic import fails, such as that of the search's index.
  addEventListener('vite:preloadError', () => {
    hasFailedToLoad.value = true;
  });
  watch(
    () => route.path,
    () => requestAnimationFrame(showCurrentPageInSidebar),
    { immediate: true },
  );
});

function showCurrentPageInSidebar() {
  const sidebar = document.querySelector('.VPSidebar');
  const entry = sidebar?.querySelector('.is-active > .item');
  if (!entry) return;
  const { top, bottom } = entry.getBoundingClientRect();
  const headerHeight = Number.parseFloat(getComputedStyle(sidebar).paddingTop);
  if (top < headerHeight || bottom > innerHeight) sidebar.scrollBy(0, top - innerHeight / 2);
}
</script>

<template>
  <Layout>
    <template #layout-bottom>
      <footer class="site-footer" :class="{ 'beside-sidebar': hasSidebar }" v-html="footer" />
      <p v-if="hasFailedToLoad" class="load-failure" role="alert">
        A part of this site, such as the index of its search, could not be loaded. Check your connection, and reload the page.
      </p>
    </template>
  </Layout>
</template>

<style>
.site-footer {
  padding: 24px;
  border-top: 1px solid var(--vp-c-divider);
  color: var(--vp-c-text-2);
  font-size: 14px;
  text-align: center;
}

.site-footer a {
  text-decoration: underline;
  text-underline-offset: 2px;
}

.load-failure {
  position: fixed;
  /* Above the dialog of the search. */
  z-index: 1000;
  inset: auto 0 0;
  padding: 16px 24px;
  border-top: 2px solid var(--vp-c-danger-1);
  background: var(--vp-c-bg-elv);
  text-align: center;
}

@media (min-width: 960px) {
  .site-footer.beside-sidebar {
    margin-left: var(--vp-sidebar-width);
  }
}
</style>
