<!-- VitePress's layout, with a footer on every page. Its own footer is hidden beside a sidebar, and ignores the site's base. -->
<script setup>
// biome-ignore-all lint/correctness/noUnusedVariables: the template uses them.
import { useData, withBase } from 'vitepress';
import DefaultTheme, { useSidebar } from 'vitepress/theme';

const { Layout } = DefaultTheme;
const { theme } = useData();
const { hasSidebar } = useSidebar();
const footer = theme.value.siteFooter.replaceAll(' href="/', ` href="${withBase('/')}`);
</script>

<template>
  <Layout>
    <template #layout-bottom>
      <footer class="site-footer" :class="{ 'beside-sidebar': hasSidebar }" v-html="footer" />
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

@media (min-width: 960px) {
  .site-footer.beside-sidebar {
    margin-left: var(--vp-sidebar-width);
  }
}
</style>
